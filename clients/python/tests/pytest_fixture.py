"""Tests of the pytest fixture. package-python.test.ts runs them with the installed package."""

import asyncio
import os

import pytest

from tepui_client import Executor, TepuiError, Tree
from tepui_client.testing import TestCluster


@pytest.mark.tepui_cluster(masters=1, agents=1, auth=True)
def test_a_fault_lasts_for_its_block(tepui_cluster):
    async def read(**options):
        async with Tree(call_timeout=1, **options) as tree:
            return await tree.exists("/")

    assert "TEPUI_TLS_CA" not in os.environ
    with Executor(cpus=0.1, mem_mb=256) as executor:
        with tepui_cluster.kill_master("m1"):
            future = executor.submit(pow, 2, 5)
            with pytest.raises(TepuiError, match="UNREACHABLE"):
                asyncio.run(read())
        assert future.result() == 32
    assert asyncio.run(read(**tepui_cluster.connection("r1")))
    with pytest.raises(TepuiError, match="a9"), tepui_cluster.pause_agent("a9"):
        pass
    tepui_cluster.stop()
    assert not os.path.exists(tepui_cluster.directory)


def test_a_cluster_that_cannot_start_says_why(monkeypatch, capfd):
    with pytest.raises(RuntimeError, match="has exited"):
        TestCluster(masters=2)
    assert "masters" in capfd.readouterr().err
    monkeypatch.setenv("TEPUI_PROGRAM", "/none/tepui")
    with pytest.raises(FileNotFoundError, match="TEPUI_PROGRAM"):
        TestCluster()

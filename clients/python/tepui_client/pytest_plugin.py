"""The fixture `tepui_cluster`. Installing this package registers it with pytest."""

import os
from collections.abc import Iterator

import pytest

from .testing import TestCluster


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "tepui_cluster(**options): the arguments of the test's TestCluster")


@pytest.fixture
def tepui_cluster(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[TestCluster]:
    """A new cluster for one test, which clients and child processes use by default."""
    marker = request.node.get_closest_marker("tepui_cluster")
    # The variables of a real cluster must not reach the test.
    for name in [name for name in os.environ if name.startswith("TEPUI_") and name != "TEPUI_PROGRAM"]:
        monkeypatch.delenv(name)
    with TestCluster(**(marker.kwargs if marker else {})) as cluster:
        for name, value in cluster.env.items():
            monkeypatch.setenv(name, value)
        yield cluster

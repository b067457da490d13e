"""Runs a program whose `call` packs a call and starts the real worker on this host, without a cluster."""

import os
import subprocess
import sys
import tempfile
import textwrap
from pathlib import Path

HEAD = """
import importlib, io, os, pathlib, subprocess, sys, tempfile, threading, time
from tepui_client.executor._pickling import Packer, load_outcome

sys.dont_write_bytecode = True
packer = Packer([], "options")

def call(function, *arguments):
    packed = packer.pack(function, arguments, {})
    with tempfile.TemporaryDirectory() as sandbox:
        pathlib.Path(sandbox, "call.pickle").write_bytes(packed.pieces)
        for name, blob in packed.inputs.items():
            pathlib.Path(sandbox, name).write_bytes(blob.data)
        env = {"TEPUI_RESULT": "result", "PLACE": "agent"}
        subprocess.run([sys.executable, "worker.zip"], cwd=sandbox, env=env, check=True, timeout=60)
        outcome = b"".join(one.read_bytes() for one in pathlib.Path(sandbox).glob("result*"))
        value, error = load_outcome(io.BytesIO(outcome), packed, "here")
    if error:
        raise error
    return value

def failure(function):
    try:
        call(function)
    except (TypeError, ValueError) as error:
        return error
"""


def output(program, **modules):
    with tempfile.TemporaryDirectory() as directory:
        files = {"main": HEAD + textwrap.dedent(program), **modules}
        for name, text in files.items():
            (path := Path(directory, name if "." in name else f"{name}.py")).parent.mkdir(
                parents=True, exist_ok=True
            )
            path.write_text(text)
        command = [sys.executable, f"{directory}/main.py"]
        env = {name: value for name, value in os.environ.items() if name != "PLACE"}
        return subprocess.check_output(command, cwd=directory, env=env, text=True).splitlines()

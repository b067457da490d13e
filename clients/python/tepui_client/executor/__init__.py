"""Runs Python functions as the tasks of a scheduler."""

from ._executor import Executor

__all__ = ["Executor"]

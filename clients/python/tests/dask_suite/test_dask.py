"""Compares Dask's answers through an Executor with a local run. It needs a cluster on this host."""

import sys
import unittest
import uuid

import dask
import dask.bag
import dask.dataframe
import pandas
from support import OWN_TEMPORARY_DIRECTORY

from tepui_client import Executor

OPTIONS = {"cpus": 0.5, "mem_mb": 512, "python": sys.executable, "env": OWN_TEMPORARY_DIRECTORY}


def frame(**columns):
    return dask.dataframe.from_pandas(pandas.DataFrame(columns), npartitions=2)


class DaskTest(unittest.TestCase):
    def assert_same(self, collection):
        with Executor(**OPTIONS) as executor:
            [remote] = dask.compute(collection, scheduler=executor)
        local = collection.compute(scheduler="sync")
        # A shuffle keeps no order among the rows of a partition.
        self.assertEqual(*(sorted(one.to_csv(index=False).splitlines()) for one in (remote, local)))
        return remote

    def test_merge_has_all_rows(self):
        keys = [f"key {n}" for n in range(1000)]
        merged = frame(key=keys, a=range(1000)).merge(frame(key=keys[::-1], b=range(1000)), on="key")
        self.assertEqual(len(self.assert_same(merged)), 1000)

    def test_sort_values_and_set_index_have_all_rows_in_order(self):
        rows = frame(a=[n * 37 % 100 for n in range(100)], b=range(100))
        self.assertEqual(list(self.assert_same(rows.sort_values("a")).a), list(range(100)))
        self.assertEqual(list(self.assert_same(rows.set_index("a")).index), list(range(100)))

    def test_a_disk_shuffle_that_is_asked_for_has_all_rows(self):
        rows = frame(a=[n % 7 for n in range(100)])
        self.assertEqual(len(self.assert_same(rows.drop_duplicates(shuffle_method="disk"))), 7)

    def test_a_bag_is_grouped_in_batches_and_again_from_stored_results(self):
        groups = dask.bag.from_sequence(range(20), npartitions=2).groupby(lambda n: str(n % 3))
        name, expected = str(uuid.uuid4()), {str(n): list(range(n, 20, 3)) for n in range(3)}
        for chunksize in (1, 1, 2):
            with Executor(name, **OPTIONS) as executor:
                found = groups.compute(scheduler=executor, chunksize=chunksize)
            self.assertEqual({key: sorted(values) for key, values in found}, expected)

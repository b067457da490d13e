"""Compares Dask's answers through an Executor with a local run. `DaskTest` needs a cluster on this host."""

import sys
import textwrap
import unittest
import uuid

import dask
import dask.bag
import dask.dataframe
import pandas
from support import OWN_TEMPORARY_DIRECTORY
from worker_support import output

from tepui_client import Executor

OPTIONS = {"cpus": 0.5, "mem_mb": 512, "python": sys.executable, "env": OWN_TEMPORARY_DIRECTORY}
HEAD = """
import concurrent.futures, dask

class Workers(concurrent.futures.Executor):
    _max_workers = 1
    def submit(self, function, *arguments):
        (future := concurrent.futures.Future()).set_result(call(function, *arguments))
        return future

def id_of(function):
    return Packer([], "options").pack(function, (), {}).id
"""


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


class WorkerTest(unittest.TestCase):
    """Each call runs in a real worker, without a cluster."""

    def output(self, program, **modules):
        return output(HEAD + textwrap.dedent(program), **modules)

    def test_a_store_into_the_programs_memory_is_refused_with_the_remedy(self):
        program = """
            import dask.array as da, numpy as np
            np.zeros(4).tofile("file")
            private = np.memmap("file", float, "c")
            small, large = np.zeros(4), np.zeros(10**6)
            for size, target in (4, small), (10**6, large), (4, [0] * 4), (4, private), (4, private.copy()):
                try:
                    da.store(da.ones(size, chunks=size // 2), target, scheduler=Workers())
                except TypeError as error:
                    print("use `compute()`, or a store that the agents share" in str(error))
            try:
                da.store(da.ones(4, chunks=2) + 1, dask.delayed(np.zeros)(4), scheduler=Workers())
            except TypeError as error:
                print("copy" in str(error))
        """
        self.assertEqual(self.output(program), ["True"] * 6)

    def test_a_store_reaches_files_and_a_function_changes_its_own_argument(self):
        program = """
            import dask.array as da, numpy as np
            class Directory:
                path = os.getcwd()
                def __setitem__(self, index, chunk): np.save(f"{self.path}/{index[0].start}", chunk)
            da.store(da.from_array(np.arange(2)), Directory(), scheduler=Workers())
            print(np.load("0.npy"))
            mapped = np.memmap("file", "i4", "w+", offset=8, shape=(2, 3), order="F")
            mapped[:, 0] = 9
            source = da.arange(4, chunks=2).reshape(2, 2)
            stored = da.store(source, mapped[:, 1:], return_stored=True, scheduler=Workers())
            print(mapped.tolist(), stored.compute().tolist())
            def fill(out):
                da.store(da.ones(2), out)
                return out
            print(call(fill, np.zeros(2)))
        """
        self.assertEqual(
            self.output(program), ["[0 1]", "[[9, 0, 1], [9, 2, 3]] [[0, 1], [2, 3]]", "[1. 1.]"]
        )

    def test_no_stored_result_replaces_a_write_to_a_memmap(self):
        program = """
            import dask.array as da, numpy as np
            class Ids(Workers):
                def submit(self, function, *arguments):
                    print(len({Packer([], "options").pack(function, arguments, {}).id for _ in "ab"}))
                    return super().submit(function, *arguments)
            da.store(da.ones(2), np.memmap("file", float, "w+", shape=2), lock=False, scheduler=Ids())
        """
        # The second call only joins the results.
        self.assertEqual(self.output(program), ["2", "1"])

    def test_a_call_gets_the_programs_settings_except_those_of_its_host_and_process(self):
        program = """
            import rules
            def read():
                keys = "my.rate my.table array.chunk-size array.backend my.file scheduler temporary-directory"
                return [dask.config.get(key, None) for key in keys.split()], dask.config.get("my.rule")(1)
            settings = {"my.rate": 5, "my.table": {1: 2}, "array.chunk_size": "1MiB", "my.rule": rules.rule}
            settings |= {"my.file": (n for n in ()), "scheduler": Workers(), "temporary_directory": "/a"}
            rules.STEP = 2
            with dask.config.set(settings):
                print(dask.delayed(read)().compute())
                print(call(lambda name: name in sys.modules, "dask"))
        """
        self.assertEqual(
            self.output(program, rules="STEP = 1\ndef rule(n): return n + STEP"),
            ["([5, {1: 2}, '1MiB', 'numpy', None, None, None], 3)", "False"],
        )

    def test_only_a_changed_setting_changes_an_id_and_only_for_a_call_that_imports_dask(self):
        program = """
            os.environ |= {"DASK_MY__TOKEN": "secret", "DASK_ARRAY__SVG__SIZE": "7"}
            functions = (lambda: dask.config.get("my.token", None)), (lambda: 1)
            before = list(map(id_of, functions))
            dask.config.refresh()
            for settings in {}, {"array.svg.size": 120}, {"num_workers": 3, "pool": 1}, {"my.rate": 5}:
                with dask.config.set(settings):
                    print([id_of(one) == id for one, id in zip(functions, before)])
            print(call(functions[0]))
        """
        self.assertEqual(self.output(program), ["[True, True]"] * 3 + ["[False, True]", "None"])

"""A framework on the gRPC API: runs some tasks, each once, through any failover.

Usage: example_framework.py HOST:PORT,HOST:PORT,... [TASKS]
"""

import getpass
import itertools
import queue
import sys
import time
import uuid

import grpc
from mesos.v1 import mesos_pb2 as mesos
from mesos.v1.scheduler.scheduler_pb2 import Call, Event
from tepui.v1 import coordination_pb2, coordination_pb2_grpc, scheduler_pb2, scheduler_pb2_grpc

SIZE = {"cpus": 0.1, "mem": 32}
ACTIVE = {
    mesos.TASK_STAGING,
    mesos.TASK_STARTING,
    mesos.TASK_RUNNING,
    mesos.TASK_KILLING,
}
# These refusals say nothing about the request itself, so it is sent again.
TRANSIENT = {
    "NO_LEADER",
    "NOT_LEADER",
    "OVERLOADED",
    "TRANSFERRING",
    "SHUTTING_DOWN",
    "DIVERGED",
    "OUTCOME_UNKNOWN",
    "DEADLINE",
    "STALE_CONNECTION",
    "FRAMEWORK_DISCONNECTED",
}


class Framework:
    def __init__(self, count):
        # With an id of its own choosing, a repeated SUBSCRIBE cannot register the framework twice.
        self.id = mesos.FrameworkID(value=uuid.uuid4().hex)
        self.count = count
        self.waiting = [f"python-{n}" for n in range(count)]
        self.results = {}
        self.session = ""
        self.sequences = itertools.count(1)
        self.unanswered = {}
        self.outbox = queue.SimpleQueue()

    def run(self, addresses):
        """Tries the masters in turn until the framework has finished."""
        for address in itertools.cycle(addresses):
            self.outbox = queue.SimpleQueue()
            try:
                with grpc.insecure_channel(address) as channel:
                    if self.serve(channel):
                        return
            except grpc.RpcError as error:
                print(f"{address}: {error.details()}", file=sys.stderr)
            finally:
                self.outbox.put(None)
            time.sleep(0.1)

    def serve(self, channel):
        """Handles one stream. Returns True once the framework is removed."""
        if not self.session:
            coordination = coordination_pb2_grpc.CoordinationStub(channel)
            self.session = coordination.OpenSession(coordination_pb2.OpenSessionRequest(), timeout=5).session
        info = mesos.FrameworkInfo(id=self.id, name="python", user=getpass.getuser(), failover_timeout=60)
        self.outbox.put(self.request(Call(type=Call.SUBSCRIBE, subscribe={"framework_info": info})))
        for reply in scheduler_pb2_grpc.SchedulerStub(channel).Connect(iter(self.outbox.get, None)):
            if reply.HasField("event"):
                self.on_event(reply.event.event)
            elif reply.HasField("accepted"):
                request = self.unanswered.pop(reply.accepted.sequence, None)
                if request and request.call.type == Call.TEARDOWN:
                    return True
            elif reply.refused.refusal.code in TRANSIENT:
                return False
            elif reply.refused.refusal.code == "FRAMEWORK_REMOVED" and len(self.results) == self.count:
                return True
            else:
                self.on_refused(reply.refused)
        return False

    def request(self, call):
        call.framework_id.CopyFrom(self.id)
        sequence = next(self.sequences)
        return scheduler_pb2.SchedulerRequest(
            session=self.session,
            sequence=sequence,
            call=call,
            acknowledged_below=min(self.unanswered, default=sequence),
        )

    def send(self, call):
        request = self.request(call)
        self.unanswered[request.sequence] = request
        self.outbox.put(request)

    def on_event(self, event):
        if event.type == Event.SUBSCRIBED:
            # The masters run a sequence at most once, so repeating is safe.
            for request in self.unanswered.values():
                self.outbox.put(request)
        elif event.type == Event.OFFERS:
            for offer in event.offers.offers:
                self.on_offer(offer)
        elif event.type == Event.UPDATE:
            self.on_update(event.update.status)

    def on_offer(self, offer):
        free = {resource.name: resource.scalar.value for resource in offer.resources}
        fitting = min(round(free.get(name, 0) * 1000) // round(size * 1000) for name, size in SIZE.items())
        names, self.waiting = self.waiting[:fitting], self.waiting[fitting:]
        if not names:
            self.send(Call(type=Call.DECLINE, decline={"offer_ids": [offer.id]}))
            return
        launch = {"type": "LAUNCH", "launch": {"task_infos": [task_info(name, offer) for name in names]}}
        self.send(Call(type=Call.ACCEPT, accept={"offer_ids": [offer.id], "operations": [launch]}))

    def on_update(self, status):
        if status.uuid:
            update = {"agent_id": status.agent_id, "task_id": status.task_id, "uuid": status.uuid}
            self.send(Call(type=Call.ACKNOWLEDGE, acknowledge=update))
        name, state = status.task_id.value, mesos.TaskState.Name(status.state)
        # An update may arrive twice.
        if status.state in ACTIVE or name in self.results:
            return
        self.results[name] = state
        print(name, state, flush=True)
        if len(self.results) == self.count:
            self.send(Call(type=Call.TEARDOWN))

    def on_refused(self, refused):
        request = self.unanswered.pop(refused.sequence, None)
        code = refused.refusal.code
        if code == "INVALID_OFFER":
            # Nothing was launched: the tasks wait for another offer.
            for operation in request.call.accept.operations:
                self.waiting += [task.name for task in operation.launch.task_infos]
        elif request is None or request.call.type != Call.ACKNOWLEDGE:
            sys.exit(f"{code}: {refused.refusal.message}")


def task_info(name, offer):
    return mesos.TaskInfo(
        name=name,
        task_id={"value": name},
        agent_id=offer.agent_id,
        resources=[{"name": key, "type": "SCALAR", "scalar": {"value": size}} for key, size in SIZE.items()],
        command={"value": f"echo hello from {name}"},
    )


if __name__ == "__main__":
    Framework(int(sys.argv[2]) if len(sys.argv) > 2 else 3).run(sys.argv[1].split(","))

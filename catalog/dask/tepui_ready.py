"""The only HTTP route. A worker is ready once it has registered with its scheduler."""

from distributed.core import Status
from distributed.http.utils import RequestHandler


class Ready(RequestHandler):
    def get(self):
        self.set_status(200 if self.server.status in (Status.running, Status.paused) else 503)


routes = [("/ready", Ready, {})]

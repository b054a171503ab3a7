"""A RabbitMQ server of a test's own, on loopback."""

import os
import socket
import subprocess
from pathlib import Path

from benchmarks.nodes import free_ports, wait_for

HOST = "127.0.0.1"
PROGRAM = Path("/usr/lib/rabbitmq/bin/rabbitmq-server")
"""Of Debian's package. The one on the PATH would use the machine's own data."""


class RabbitMQ:
    """It starts at once; `stop` and `start` are an outage."""

    def __init__(self, folder):
        self.folder = folder
        self.port = free_ports(3)
        self.url = f"amqp://{HOST}:{self.port}//"
        self.start()

    def start(self):
        environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(self.folder),
            "ERL_EPMD_ADDRESS": HOST,
            "ERL_EPMD_PORT": str(self.port + 1),
            "RABBITMQ_NODENAME": "test@localhost",
            "RABBITMQ_NODE_IP_ADDRESS": HOST,
            "RABBITMQ_NODE_PORT": str(self.port),
            "RABBITMQ_DIST_PORT": str(self.port + 2),
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": "-kernel inet_dist_use_interface {127,0,0,1}",
            "RABBITMQ_MNESIA_BASE": str(self.folder / "data"),
            "RABBITMQ_LOG_BASE": str(self.folder),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self.folder / "plugins"),
        }
        self.processes = []
        # Erlang would start its name server as a daemon, which outlives the test.
        for program, port in (("epmd", self.port + 1), (PROGRAM, self.port)):
            process = subprocess.Popen([program], env=environment)  # noqa: S603
            self.processes.append(process)
            wait_for(lambda port=port: is_listening(port), 120)

    def stop(self):
        for process in reversed(self.processes):
            process.terminate()
            process.wait(60)


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0

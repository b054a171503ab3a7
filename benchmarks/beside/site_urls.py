"""Three views: change a setting, show it, read it linearizably; and what they cannot do without."""

import threading

from django.db import connection
from django.http import HttpRequest, HttpResponse
from django.urls import include, path
from django.views.decorators.csrf import csrf_exempt

from raft_config import config
from raft_config.conf import get_config

from .load import Client


@csrf_exempt
def change(request: HttpRequest) -> HttpResponse:
    """Set the first key to the body."""
    return HttpResponse(str(config.set("KEY_0", request.body.decode(), timeout_seconds=60)))


def show(_request: HttpRequest) -> HttpResponse:
    """What this node has applied."""
    return HttpResponse(str(config.KEY_0))


def read(_request: HttpRequest) -> HttpResponse:
    """What the cluster has agreed on."""
    return HttpResponse(str(config.read("KEY_0", consistency="linearizable")))


# -- two nodes and no Raft: any agreement between Django's views over databases takes longer


@csrf_exempt
def bare_row(request: HttpRequest) -> HttpResponse:
    """Flush one row to this node's disk, or look at one."""
    with connection.cursor() as cursor:
        cursor.execute("CREATE TABLE IF NOT EXISTS bare (id INTEGER PRIMARY KEY, text TEXT)")
        if request.method == "POST":
            cursor.execute("INSERT INTO bare (text) VALUES (%s)", [request.body.decode()])
        else:
            cursor.execute("SELECT text FROM bare LIMIT 1")
    return HttpResponse()


@csrf_exempt
def bare_rows(request: HttpRequest) -> HttpResponse:
    """The same here, and then on a peer."""
    answer = bare_row(request)
    if not hasattr(_kept, "peer"):
        own = get_config()
        _kept.peer = Client(next(url for name, url in own.peers.items() if name != own.node_id))
    _kept.peer.ask("/bare/row/", request.body if request.method == "POST" else None)
    return answer


_kept = threading.local()

urlpatterns = [
    path("change/", change),
    path("show/", show),
    path("read/", read),
    path("bare/row/", bare_row),
    path("bare/rows/", bare_rows),
    path("raft/", include("raft_config.urls")),
]

"""The demo's pages, and one that reads no setting: what a page costs beside all that.

Commands for the state machines have a view here, with the statuses of the API.
"""

import json

from django.db import Error as DatabaseFailure
from django.http import HttpRequest, HttpResponse, JsonResponse
from django.urls import path
from django.views.decorators.csrf import csrf_exempt

from demo_site.urls import urlpatterns as demo_patterns
from raft_config import exceptions, replicate


def plain(_request: HttpRequest) -> HttpResponse:
    """As the demo's style sheet, without its colour."""
    css = ":root { --accent: #000000; --on-accent: #ffffff; }\n"
    return HttpResponse(css, content_type="text/css")


@csrf_exempt
def command(request: HttpRequest, machine: str) -> JsonResponse:
    try:
        return JsonResponse({"result": replicate(machine, **json.loads(request.body))})
    except exceptions.CommandFailedError:
        status = 409
    except exceptions.OutcomeUnknownError:
        status = 504
    except (exceptions.ProposalError, exceptions.UnsupportedCommandError, DatabaseFailure):
        status = 503
    except exceptions.PeerError:
        status = 502
    return JsonResponse({}, status=status)


urlpatterns = [*demo_patterns, path("plain.css", plain), path("commands/<machine>/", command)]

from django.conf import settings  # noqa: TID251 - this is the site
from django.http import JsonResponse
from django.urls import include, path

from .own_work import save

urlpatterns = [path("save", lambda _request: JsonResponse(save()))]

if settings.HAS_APP:
    from .apps import probe

    async def probe_in_event_loop(request):
        return JsonResponse(probe())

    urlpatterns += [
        path("", lambda _request: JsonResponse(probe())),
        path("async", probe_in_event_loop),
        path("raft/", include("raft_config.urls")),
    ]

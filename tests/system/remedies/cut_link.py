"""While the file "cut" is in its folder, a node that has stored two batches hears no leader."""

from django.http import HttpResponse

from demo_site.settings import DATA_DIR
from raft_config.models import Node

BATCH_ENTRIES = 3


def middleware(get_response):
    def respond(request):
        is_cut = request.path.endswith("rpc/raft/") and (DATA_DIR / "cut").exists()
        if is_cut and Node.objects.filter(last_log_index__gt=BATCH_ENTRIES).exists():
            return HttpResponse(status=502)
        return get_response(request)

    return respond

"""What the README's lines add to a web process of a new project, up to its first page.

The project has the admin's URLs, and the page reads one setting. Memory is read from Linux's /proc.
"""

from __future__ import annotations

import argparse
import json
import statistics

from .new_project import WITH_APP, WITHOUT, Project, new_project

PAGE = """
from django.conf import settings
from django.contrib.auth.models import User
from django.http import HttpResponse

def page(request):
    User.objects.exists()
    if "raft_config" not in settings.INSTALLED_APPS:
        return HttpResponse("21")
    from raft_config import config
    return HttpResponse(str(config.MAX_ITEMS))

urlpatterns += [path("", page)]
"""

FIRST_PAGE = """
import json, sys, time
from wsgiref.util import setup_testing_defaults
from mysite.wsgi import application
setup_testing_defaults(environ := {"HTTP_HOST": "localhost"})
response = application(environ, lambda *_: None)
assert b"".join(response) == b"21"
response.close()
time.sleep(1.5)  # what a background thread imports counts too
memory = next(line.split()[1] for line in open("/proc/self/status") if line.startswith("VmRSS"))
print(json.dumps([int(memory) / 1024, time.process_time()]))
"""


def main() -> None:
    """Start in turn with and without them; print the medians of the differences."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--starts", type=int, default=15)
    options = parser.parse_args()
    with new_project() as project:
        prepare(project)
        _compiling, *pairs = [
            [json.loads(project.run(name, "-c", FIRST_PAGE)) for name in (WITHOUT, WITH_APP)]
            for _ in range(1 + options.starts)
        ]
    megabytes = statistics.median(with_app[0] - without[0] for without, with_app in pairs)
    ratio = statistics.median(with_app[1] / without[1] for without, with_app in pairs)
    print(f"up to the first page: {megabytes:.1f} MB more, {ratio:.2f} times the processor time")


def prepare(project: Project) -> None:
    """Add the page that FIRST_PAGE requests, and store the value that it expects."""
    urls = project.folder / "mysite/urls.py"
    urls.write_text(urls.read_text() + PAGE)
    project.run(WITH_APP, "manage.py", "migrate")
    project.run(WITH_APP, "manage.py", "raft_config", "set", "MAX_ITEMS=21")


if __name__ == "__main__":
    main()

"""Each place where a site reads a flag, once with waffle and once as docs/start/waffle.md says.

A request names the app and the flag in its query. Each response says "on" or "off", or has a status
that does.
"""

from types import SimpleNamespace

import waffle
from django import template
from django.contrib.auth.models import User
from django.core import mail
from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.utils.decorators import method_decorator
from django.views import View
from rest_framework.authentication import BaseAuthentication, SessionAuthentication
from rest_framework.views import APIView
from waffle.decorators import waffle_flag
from waffle.mixins import WaffleFlagMixin

from raft_config import config
from raft_config.flags import FlagRequiredMixin, flag_is_active, flag_required, setting_name

from .models import Customer

APPS = {
    "waffle": SimpleNamespace(
        is_active=waffle.flag_is_active,
        required=waffle_flag,
        mixin=WaffleFlagMixin,
        library="waffle_tags",
    ),
    "ours": SimpleNamespace(
        is_active=flag_is_active,
        required=flag_required,
        mixin=FlagRequiredMixin,
        library="raft_config",
    ),
}
TAG = "{% flag name %}on{% else %}off{% endflag %}"
TEMPLATES = {
    f"{app}/{name}": f"{{% load {used.library} site %}}{text}"
    for app, used in APPS.items()
    for name, text in {
        "page": TAG,
        "include": f'{{% include "{app}/page" %}}',
        "only": f'{{% include "{app}/page" with name=name only %}}',
        "inclusion": f"{{% {app}_box name %}}",
    }.items()
}

register = template.Library()
for app in APPS:
    register.inclusion_tag(f"{app}/page", name=f"{app}_box")(lambda name: {"name": name})


def context(request):
    customer = getattr(request, "customer", None)
    return {"customer": customer and customer.pk}


def asked(request):
    return APPS[request.GET["app"]], request.GET["flag"]


def word(request, about=None):
    app, flag = asked(request)
    return "on" if app.is_active(about or request, flag) else "off"


def find_customer(request):
    request.customer = Customer.objects.filter(slug=request.GET["customer"]).first()


def reading(header):
    def middleware(get_response):
        def respond(request):
            found = word(request)
            response = get_response(request)
            response[header] = found
            return response

        return respond

    return middleware


before_login, after_login = reading("Before"), reading("After")


def answer(_request):
    return HttpResponse("on")


def plain(request):
    return HttpResponse(word(request))


def decorated(request):
    app, flag = asked(request)
    return app.required(flag)(answer)(request)


def negated(request):
    app, flag = asked(request)
    return app.required(f"!{flag}", redirect_to="elsewhere")(answer)(request)


def class_based(request):
    app, flag = asked(request)

    class Page(app.mixin, View):
        waffle_flag = flag_required = flag

        def get(self, request):
            return answer(request)

    return Page.as_view()(request)


class ByHeader(BaseAuthentication):
    def authenticate(self, request):
        user = User.objects.filter(username=request.headers.get("Token")).first()
        return user and (user, None)


class Api(APIView):
    authentication_classes = (ByHeader, SessionAuthentication)

    def initial(self, request):
        super().initial(request)
        find_customer(self.request)

    def get(self, request):
        return HttpResponse(word(request))


def api_decorated(request):
    app, flag = asked(request)
    view = method_decorator(app.required(flag), name="get")(type("Guarded", (Api,), {}))
    return view.as_view()(request)


def api_mixin(request):
    app, flag = asked(request)
    names = {"waffle_flag": flag, "flag_required": flag}
    return type("Guarded", (app.mixin, Api), names).as_view()(request)


def rendered(name, *, has_request=True):
    def view(request):
        page = template.loader.get_template(f"{request.GET['app']}/{name}")
        return HttpResponse(
            page.render({"name": request.GET["flag"]}, (has_request and request) or None)
        )

    return view


def mailed(request):
    text = rendered("page", has_request=False)(request).text
    mail.send_mail("News", text, "shop@example.com", ["you@example.com"])
    return HttpResponse(mail.outbox[-1].body)


def task(app, flag, user, customer):
    """Waffle needs a request for it."""
    if app == "ours":
        return config.context(user=user, customer=customer and customer.pk)[setting_name(flag)]
    request = HttpRequest()
    request.user, request.customer = user, customer
    return waffle.flag_is_active(request, flag)


def with_customer(view):
    def respond(request):
        find_customer(request)
        return view(request)

    return respond


PAGES = {
    **{view.__name__: view for view in (plain, decorated, negated, class_based, mailed)},
    **{name: rendered(name) for name in ("page", "include", "only", "inclusion")},
}
API = {"api": Api.as_view(), "api_decorated": api_decorated, "api_mixin": api_mixin}
urlpatterns = [
    *(path(name, with_customer(view)) for name, view in PAGES.items()),
    *(path(name, view) for name, view in API.items()),
    path("elsewhere", answer, name="elsewhere"),
]

"""The button that dismisses a take-back from "Needs attention"."""

from __future__ import annotations

from django.contrib import messages
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponseBase, HttpResponseRedirect
from django.utils.translation import gettext as _

from ...conf.translation import localized_message
from ...exceptions import ConflictError, RaftConfigError
from ...rollouts.dismissals import dismiss
from ...schema import label_of
from ..base import PageAdmin
from ..posting.csrf import is_confirmation
from ..showing.changes import stored_values
from .details import load_details, named_setting


def dismiss_take_back(page: PageAdmin, request: HttpRequest) -> HttpResponseBase:
    """Dismiss the take-back of `?name=...` at `&index=...`, and return to the list."""
    name, setting = named_setting(request)
    details = load_details({name: setting}, stored_values(), request.user)[name]
    if not details.can_edit:
        raise PermissionDenied
    last = details.last if details.taken_back else None
    still_open = _("The take-back of %s is not dismissed yet.") % label_of(name)
    # The index keeps a later take-back, which the editor has not seen, from being dismissed.
    if last and is_confirmation(request) and request.GET.get("index") == str(last.index):
        try:
            dismiss(last)
        except ConflictError:  # its message would name an internal record
            messages.warning(request, still_open)
        except RaftConfigError as error:
            messages.error(request, localized_message(error))
        else:
            messages.success(request, _("The take-back of %s is dismissed.") % label_of(name))
    elif last:
        messages.warning(request, still_open)
    return HttpResponseRedirect(page.list_url(request, name))

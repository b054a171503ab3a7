"""Include these under any prefix: path("api/settings/", include("raft_config.api.urls")).

A setting whose name equals one of the fixed paths below is accessed through the list endpoint
instead, with `?name=` and PATCH.
"""

from django.urls import path

from . import history, import_export, requests, rollouts, schedules, settings
from .event_stream import EventsView
from .watch import WatchView

app_name = "raft_config_api"

urlpatterns = [
    path("", settings.SettingsListView.as_view(), name="list"),
    path("public/", settings.PublicSettingsView.as_view(), name="public"),
    path("meta/", settings.MetaView.as_view(), name="meta"),
    path("history/", history.HistoryView.as_view(), name="history"),
    path("diff/", history.DifferenceView.as_view(), name="diff"),
    path("revert/", history.RevertView.as_view(), name="revert"),
    path("restore/", history.RestoreView.as_view(), name="restore"),
    path("schedules/", schedules.SchedulesView.as_view(), name="schedules"),
    path("schedules/<int:schedule_id>/", schedules.ScheduleView.as_view(), name="schedule"),
    path("schedules/<int:schedule_id>/end/", schedules.EndView.as_view(), name="end"),
    path("schedules/<int:schedule_id>/keep/", schedules.KeepView.as_view(), name="keep"),
    path("change-requests/", requests.ChangeRequestsView.as_view(), name="change-requests"),
    path(
        "change-requests/<int:number>/", requests.ChangeRequestView.as_view(), name="change-request"
    ),
    path("export/", import_export.ExportView.as_view(), name="export"),
    path("import/", import_export.ImportView.as_view(), name="import"),
    path("watch/", WatchView.as_view(), name="watch"),
    path("events/", EventsView.as_view(), name="events"),
    path("<str:name>/explain/", settings.ExplainView.as_view(), name="explain"),
    path("<str:name>/timeline/", schedules.TimelineView.as_view(), name="timeline"),
    path("<str:name>/items/", settings.ItemsView.as_view(), name="items"),
    path("<str:name>/rules/", settings.RulesView.as_view(), name="rules"),
    path("<str:name>/switch-off/", settings.SwitchOffView.as_view(), name="switch-off"),
    path("<str:name>/resume/", settings.ResumeView.as_view(), name="resume"),
    path("<str:name>/rollout/", rollouts.RolloutView.as_view(), name="rollout"),
    path("<str:name>/", settings.SettingDetailView.as_view(), name="detail"),
]

"""The settings over HTTP.

The project mounts them: path("api/settings/", include("raft_config.api.urls"))

Start with `base`, which all views share; `writes` adds what the writing views need.
`inputs` and `answers` have the serializers. Every error response has the format in `problems`.

Authentication, throttles and further permissions are those of the project's settings for DRF.
`raft_config.permissions` always decides who may see and change which setting.
"""

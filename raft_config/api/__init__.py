"""The HTTP API for the settings.

A project includes it with: path("api/settings/", include("raft_config.api.urls"))

Start with `base`, which all views share; `writes` adds what the writing views need.
`inputs` and `answers` have the serializers. Every error response has the format in `problems`.

Authentication, throttles and additional permissions come from the project's DRF settings.
`raft_config.permissions` always decides who may see and change which setting.
"""

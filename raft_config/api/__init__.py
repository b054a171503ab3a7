"""The settings over HTTP.

The project mounts them: path("api/settings/", include("raft_config.api.urls"))

fields         fields that convert nothing; a base that refuses unknown fields
serializers    every shape that is accepted or returned; secrets are masked here
parsing        bodies as strict JSON
problems       every refusal as one shape of `application/problem+json`
etags          ETag, If-None-Match, If-Match
base           what all views share: permissions, freshness, error responses
writes         from the body of a request to a proposal, and to the answer
settings       list, detail, public subset, meta
history        history, difference, revert, restore, schedules
import_export  settings as a file
long_polling   waiting for a change, and finding what is new
watch, event_stream   the long poll, and server-sent events
openapi        what each handler accepts in its query, and what the OpenAPI document says about it

Authentication, throttles and further permissions are those of the project's settings for DRF.
`raft_config.permissions` always decides who may see and change which setting.
"""

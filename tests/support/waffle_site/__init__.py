"""An app with flags by tenant, as django-waffle's manual builds them."""

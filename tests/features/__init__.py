"""Features that span several packages."""

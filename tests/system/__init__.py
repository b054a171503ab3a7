"""The app with real processes, servers, networks and browsers."""

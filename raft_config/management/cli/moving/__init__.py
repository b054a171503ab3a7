"""Moves a project from django-constance or django-waffle."""

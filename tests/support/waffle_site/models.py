from django.db import models
from waffle.models import AbstractUserFlag


class Customer(models.Model):
    id = models.AutoField(primary_key=True)
    slug = models.CharField(max_length=20)

    def __str__(self):
        return self.slug


class Flag(AbstractUserFlag):
    id = models.AutoField(primary_key=True)
    customers = models.ManyToManyField(Customer)

    def is_active(self, request, read_only=False):
        if is_active := super().is_active(request, read_only):
            return is_active
        customer = getattr(request, "customer", None)
        is_listed = customer and self.customers.filter(pk=customer.pk).exists()
        return self.everyone is None and bool(is_listed)


class Feature(Flag):
    """A flag model whose name does not contain the word "flag"."""

    class Meta:
        proxy = True

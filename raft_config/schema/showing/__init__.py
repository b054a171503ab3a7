"""How values, labels and differences are written for people, and how secrets are kept out."""

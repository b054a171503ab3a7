# djLint does not break a line where a new space could show on the page. That is left to us.
- rule:
    name: R001
    message: The line is longer than 120 characters. Break it where a space does no harm.
    flags: re.MULTILINE
    patterns:
      - ^.{121,}$

"""The options of Sphinx. Build the site with `make docs`, which runs tools/site.py."""

from raft_config import __version__

project = "raft_config"
release = __version__

extensions = ["myst_parser", "sphinx_copybutton"]
myst_heading_anchors = 4  # links name a heading as they do on GitHub
highlight_language = "text"
smartquotes = False  # they would change the messages that readers search for

html_theme = "furo"
html_title = f"{project} {release}"
html_static_path = ["site.css", "site.js"]
html_css_files = ["site.css"]
html_js_files = ["site.js"]
html_copy_source = False
html_show_copyright = False
html_use_index = False

# A console block is copied without its prompts and its output.
copybutton_exclude = ".linenos, .gp, .go"

"""One module for each generated page. Its function `regions` returns the Markdown of that page's regions."""

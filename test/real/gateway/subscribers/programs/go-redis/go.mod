// Only with such a file does Go find a package whose path ends with a version (v9).
module client

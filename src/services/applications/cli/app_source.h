// Reads an application from a file, or from a folder with main.lua and perhaps app.toml.
#pragma once

#include <boost/json/object.hpp>

#include "engine/base/result.h"

namespace asterism {

struct AppSource {
  std::string name;
  boost::json::object release;  // as services/applications/release.h takes it
};

/// Errors: not_found, invalid_argument, too_large, io.
Result<AppSource> read_app_source(const std::string& path);

}  // namespace asterism

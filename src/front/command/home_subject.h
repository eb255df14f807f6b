// Something of a service, such as a topic, to which `asterism datacenter home` can give a home of its own.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "front/command/command.h"

namespace asterism {

struct HomeSubject {
  const char* option;  // the option that takes the subject's name, such as --topic
  const char* help;
  /// Returns the JSON members that identify the subject to `/datacenters/home`. May ask the cluster in folder `data`.
  Result<boost::json::object> (*find)(const std::string& data, const std::string& name);
};

using HomeSubjects = std::vector<HomeSubject>;

}  // namespace asterism

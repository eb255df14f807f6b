// asterism datacenter: stretches a cluster over two datacenters, chooses homes, and takes over.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "front/command/home_subject.h"

namespace asterism {

/// Returns a sentence for the stretch and for each home in a node's status. Empty if the cluster has neither.
std::vector<std::string> describe_datacenters(const boost::json::object& status);

/// Adds `datacenter home`. Call it after `add_datacenter`, and after the services have filled `subjects`.
void add_datacenter_home(CLI::App& app, Chosen& chosen, const HomeSubjects& subjects);

}  // namespace asterism

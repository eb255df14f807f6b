# A directory with the name of a service has the runs that need that service.
asterism_folder(simulator DEPENDS node WITHOUT ${lacking_services})

#include "cli/run_command.h"
#include "node/built_services.h"

#ifdef ASTERISM_MIMALLOC
#include <mimalloc.h>
#endif

int main(int count, char** arguments) {
#ifdef ASTERISM_MIMALLOC
  // Returns free memory to the system soon: by default sleeping threads keep more of it. Not at once: memory that is
  // free between two batches of requests would come back page by page, thousands of times a second.
  mi_option_set(mi_option_decommit_delay, 5);  // ms
#endif
  asterism::add_built_services();
  return asterism::run_command(count, arguments);
}

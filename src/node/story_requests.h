// The simulator's stories for the console. Each runs in a child process, so that it cannot hold up or end the node.
#pragma once

#include "gateway/http.h"
#include "ports/programs.h"

namespace asterism {

class StoryRequests {
 public:
  /// `programs` is null where the node has none, and else outlives this.
  explicit StoryRequests(Programs* programs) : programs_(programs) {}

  /// GET /stories: the names and ideas.
  static HttpResponse list();
  /// POST /stories/NAME?seed=N: the JSON of `asterism sim --story NAME`. 429 while another story runs; 503 where the
  /// child passes its limits or ends without a story.
  Task<HttpResponse> run(HttpRequest request);

 private:
  Programs* programs_;
  std::weak_ptr<Program> running_;
};

}  // namespace asterism

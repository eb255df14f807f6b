// A plugin of clang-tidy, which cmake/tidy compiles and loads: the checks visit only declarations outside of system
// headers. Findings within those are never shown, yet visiting them would be most of the work.
#include <clang-tidy/ClangTidyCheck.h>
#include <clang-tidy/ClangTidyModule.h>
#include <clang-tidy/ClangTidyModuleRegistry.h>

namespace {

class OwnDeclarations final : public clang::tidy::ClangTidyCheck {
 public:
  using ClangTidyCheck::ClangTidyCheck;

  /// The translation unit is matched before its children are visited.
  void registerMatchers(clang::ast_matchers::MatchFinder* finder) override {
    finder->addMatcher(clang::ast_matchers::translationUnitDecl(), this);
  }

  void check(const clang::ast_matchers::MatchFinder::MatchResult& match) override {
    std::vector<clang::Decl*> own;
    for (clang::Decl* declaration : match.Context->getTranslationUnitDecl()->decls())
      if (!match.SourceManager->isInSystemHeader(declaration->getLocation())) own.push_back(declaration);
    match.Context->setTraversalScope(own);
  }
};

class Module final : public clang::tidy::ClangTidyModule {
 public:
  void addCheckFactories(clang::tidy::ClangTidyCheckFactories& factories) override {
    factories.registerCheck<OwnDeclarations>("asterism-own-declarations");
  }
};

const clang::tidy::ClangTidyModuleRegistry::Add<Module> registered("asterism", "Leaves out system headers.");

}  // namespace

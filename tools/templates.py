"""Checks all templates with their public schemas or parsers, and runs the parts that work on this machine.

usage: tools/templates.py WRACK FOLDER PACKAGES       in the environment that tools/templates.sh creates
"""

import os
import pathlib
import re
import subprocess
import sys

import tree_sitter
import tree_sitter_groovy
import yaml

CI = pathlib.Path(__file__).resolve().parent.parent / "ci"
RELEASE = "../.github/workflows/release.yml"
WRACK = pathlib.Path(sys.argv[1]).resolve()
FOLDER = pathlib.Path(sys.argv[2]).resolve()
PACKAGES = pathlib.Path(sys.argv[3]).resolve()
TOOLS = pathlib.Path(sys.executable).parent

GOOD = (CI.parent / "harness/wrack/tests/two-services.toml").read_text()
BAD = GOOD.replace("variants.reference", "variants.blind_rmw")
WRONG = GOOD.replace("title", "titel")


def run(words, **environment):
    """Runs a command in the project's folder and returns its exit code and output."""
    path = f"{FOLDER}/bin:{WRACK.parent}:{os.environ['PATH']}"
    known = os.environ | {"PATH": path} | environment
    done = subprocess.run(words, cwd=FOLDER, env=known, capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def check(what, condition, printed=""):
    """Prints the checked property, or exits if it does not hold."""
    if not condition:
        sys.exit(f"FAILED: {what}\n{printed}")
    print(what)


def accepts(what, words, template, break_it):
    """Checks that the linter accepts the template and rejects a broken copy."""
    words = [str(TOOLS / words[0]), *words[1:]]
    code, printed = run([*words, str(CI / template)])
    check(f"{what} accepts ci/{template}", code == 0, printed)
    text = (CI / template).read_text()
    broken = FOLDER / ("broken-" + pathlib.Path(template).name)
    broken.write_text(text.replace(*break_it))
    check(f"{what} rejects a broken copy", broken.read_text() != text and run([*words, str(broken)])[0] != 0)


def lint():
    schema = ["check-jsonschema", "--builtin-schema"]
    accepts("check-jsonschema", [*schema, "vendor.github-actions"], "github/gate/action.yml", ("using: composite", "using: magic"))
    for template in [RELEASE, *(f"github/{name}.yml" for name in ["sweep", "nightly", "compose", "playground"])]:
        accepts("check-jsonschema", [*schema, "vendor.github-workflows"], template, ("runs-on:", "runs-of:"))
    gitlab = [*schema, "vendor.gitlab-ci", "--data-transform", "gitlab-ci"]
    accepts("check-jsonschema", gitlab, "gitlab.yml", ("parallel: 4", "parallel: many"))
    for template in ["kubernetes/sweep.yaml", "kubernetes/merge.yaml"]:
        accepts("kubernetes-validate", ["kubernetes-validate", "--strict"], template, ("restartPolicy:", "restartPolice:"))
    accepts("pre-commit", ["pre-commit", "validate-manifest"], "pre-commit/hooks.yaml", ("entry:", "entrance:"))
    groovy = tree_sitter.Parser(tree_sitter.Language(tree_sitter_groovy.language()))
    text = (CI / "Jenkinsfile").read_bytes()
    is_good = lambda text: not groovy.parse(text).root_node.has_error
    check("Groovy's grammar accepts ci/Jenkinsfile", is_good(text))
    check("Groovy's grammar rejects a broken copy", not is_good(text.replace(b"steps {", b"steps (", 1)))
    for script in sorted(CI.rglob("*.sh")) + sorted(CI.rglob("*.sbatch")):
        code, printed = run(["bash", "-n", str(script)])
        check(f"bash reads {script.relative_to(CI.parent)}", code == 0, printed)


def steps(template, job):
    return yaml.safe_load((CI / template).read_text())["jobs"][job]["steps"]


def kubernetes(template):
    """The objects of a template, by kind."""
    return {one["kind"]: one for one in yaml.safe_load_all((CI / f"kubernetes/{template}.yaml").read_text())}


def container_of(template):
    (container,) = kubernetes(template)["Job"]["spec"]["template"]["spec"]["containers"]
    return container


def github():
    action = yaml.safe_load((CI / "github/gate/action.yml").read_text())
    step = action["runs"]["steps"][-1]
    defaults = {name: given.get("default") for name, given in action["inputs"].items()}
    names = {name: value.strip("${} ").removeprefix("inputs.") for name, value in step["env"].items()}
    environment = {name: defaults[given] for name, given in names.items()}
    check("every input of the action is used", set(names.values()) == set(defaults))
    for scenario, expected in [("good", 0), ("bad", 1), ("empty", 2)]:
        files = {name: FOLDER / f"{scenario}-{name}" for name in ["GITHUB_OUTPUT", "GITHUB_STEP_SUMMARY"]}
        given = environment | {name: str(path) for name, path in files.items()}
        given |= {"SCENARIOS": scenario, "POLICY": "gate.toml", "OUT": f"out-{scenario}"}
        code, printed = run(["bash", "--noprofile", "-e", "-o", "pipefail", "-c", step["run"]], **given)
        check(f"the action over {scenario} scenarios exits {expected}", code == expected, printed)
        check("it outputs its exit code", files["GITHUB_OUTPUT"].read_text() == f"code={expected}\n")
        check("it writes the summary", files["GITHUB_STEP_SUMMARY"].read_text().startswith("## wrack gate"))
        check("it prints annotations", "::error " in printed if expected else "::notice " in printed, printed)
    plans = [
        ("github/sweep.yml", {"SHARDS": "3"}, "shards=[1,2,3]"),
        ("github/sweep.yml", {"SHARDS": "1"}, "shards=[1]"),
        ("github/nightly.yml", {"RUN": "7"}, "seeds=7000..8000"),
    ]
    for template, given, expected in plans:
        output = FOLDER / "plan"
        output.write_text("")
        (step,) = steps(template, "plan")
        code, printed = run(["bash", "-c", step["run"]], GITHUB_OUTPUT=str(output), **given)
        check(f"the plan of {template} is {expected}", output.read_text() == expected + "\n", printed)


def namespaces() -> None:
    """Checks that the jobs which can run systems allow namespaces first. This changes no setting."""
    action = yaml.safe_load((CI / "github/gate/action.yml").read_text())["runs"]["steps"]
    for job, command in [
        (action, '"$WRACK" gate'),
        (steps("github/sweep.yml", "shard"), "ci/shard.sh"),
        (steps("github/sweep.yml", "merge"), "ci/merge.sh"),
        (steps("github/compose.yml", "search"), "wrack gate"),
    ]:
        before, found, _ = "".join(step.get("run", "") for step in job).partition(command)
        check(f"namespaces are allowed before {command}", found and "apparmor_restrict_unprivileged_userns=0" in before)
    for template in ["sweep", "merge"]:
        rights = container_of(template)["securityContext"]
        check(f"the pods of the {template} can create namespaces", rights == {"privileged": True, "runAsUser": 0})


def packages():
    """Checks that all templates install the same package and verify its checksum."""
    templates = ["github/sweep.yml", "github/compose.yml", "gitlab.yml", "Jenkinsfile", "kubernetes/Dockerfile", "pre-commit/hooks.yaml"]
    named = [re.findall(r"https://\S+\.whl#sha256=CHECKSUM", (CI / template).read_text()) for template in templates]
    check("all templates have the same placeholder for the package", named == [named[0][:1]] * len(templates), str(named))
    sums = dict(reversed(line.split()) for line in (PACKAGES / "SHA256SUMS").read_text().splitlines())
    (wheel,) = PACKAGES.glob("*.whl")
    pipx = {"PIPX_HOME": str(FOLDER / "pipx"), "PIPX_BIN_DIR": str(FOLDER / "pipx/bin")}
    pipx |= {name: str(FOLDER / "pipx" / name) for name in ["PIPX_MAN_DIR", "PIPX_COMPLETION_DIR", "XDG_DATA_HOME", "XDG_STATE_HOME"]}
    # YAML parses the key `on` as `true`.
    inputs = yaml.safe_load((CI / "github/sweep.yml").read_text())[True]["workflow_call"]["inputs"]
    (gitlab,) = yaml.safe_load((CI / "gitlab.yml").read_text())[".wrack"]["before_script"]
    (jenkins,) = re.findall(r"sh '(python3 .*)'", (CI / "Jenkinsfile").read_text())
    (docker,) = re.findall(r"^RUN (.*)", (CI / "kubernetes/Dockerfile").read_text(), re.M)
    pip = {"PATH": f"{FOLDER}/.wrack/bin:{os.environ['PATH']}"}
    tools = {"PATH": f"{TOOLS}:{os.environ['PATH']}"}
    for what, line, environment, program in [
        ("Jenkins", jenkins, {}, ".wrack/bin/wrack"),
        ("GitLab", gitlab, pip, ".wrack/bin/wrack"),
        ("the image for Kubernetes", docker, pip, ".wrack/bin/wrack"),
        ("GitHub", inputs["install"]["default"], tools | pipx, "pipx/bin/wrack"),
    ]:
        if (FOLDER / program).exists():
            run([".wrack/bin/pip", "uninstall", "--yes", "wrack"])
        package = f"{wheel.as_uri()}#sha256={sums[wheel.name]}"
        code, printed = run(["bash", "-c", line], WRACK_PACKAGE=package, **environment)
        check(f"{what} installs the package", code == 0 and run([program, "--version"])[0] == 0, printed)


def release():
    """Checks that the notes of a release list all wheels with checksums. A fake `gh` records its arguments."""
    job = yaml.safe_load((CI / RELEASE).read_text())["jobs"]["release"]
    (FOLDER / "packages").mkdir()
    (FOLDER / "packages/ubuntu-24.04").symlink_to(PACKAGES)
    (FOLDER / "bin/gh").write_text('#!/bin/sh\nprintf "%s\\n" "$@" > gh-arguments\n')
    (FOLDER / "bin/gh").chmod(0o755)
    given = {"GITHUB_REF_NAME": "v0.1.0", "ADDRESS": "https://example.org/v0.1.0"}
    code, printed = run(["bash", "-e", "-c", job["steps"][-1]["run"]], **given)
    check("a release is created", code == 0, printed)
    (wheel,) = PACKAGES.glob("*.whl")
    line = rf"^    https://example.org/v0.1.0/{wheel.name}#sha256=[0-9a-f]{{64}}$"
    check("its notes pin the wheel", re.search(line, (FOLDER / "notes.md").read_text(), re.M))
    attached = {pathlib.Path(word).name for word in (FOLDER / "gh-arguments").read_text().split()}
    check("all packages are attached", {path.name for path in PACKAGES.iterdir()} <= attached, str(attached))


def shards_and_merge():
    """Runs shards as GitLab and Kubernetes do, and then the merge and the gate of GitLab, Kubernetes and GitHub."""
    gitlab = yaml.safe_load((CI / "gitlab.yml").read_text())
    container = container_of("sweep")
    completions = kubernetes("sweep")["Job"]["spec"]["completions"]
    (shards,) = [one["value"] for one in container["env"] if one["name"] == "SHARDS"]
    check("the numbers of pods and shards are equal", str(completions) == shards)
    subject = {"SCENARIOS": "bad", "SEEDS": "0..6", "POLICY": "gate.toml"}
    given = gitlab["variables"] | subject
    for shard in [1, 2]:
        (line,) = gitlab["wrack:shard"]["script"]
        node = {"CI_NODE_INDEX": str(shard), "CI_NODE_TOTAL": "2"}
        code, printed = run(["bash", "-c", line], **given, **node)
        check(f"GitLab's shard {shard} finishes", code == 0, printed)
    (line,) = gitlab["wrack:merge"]["script"]
    code, printed = run(["bash", "-c", line], **given)
    check("the merge of GitLab's shards fails", code == 1 and "no-lost-updates" in printed, printed)
    reports = gitlab["wrack:merge"]["artifacts"]["reports"]
    check("its gate writes the reports for GitLab", all((FOLDER / report).is_file() for report in reports.values()))
    check("its JUnit report has the failure", "<failure" in (FOLDER / reports["junit"]).read_text())
    (step,) = [step for step in steps("github/sweep.yml", "merge") if "ci/merge.sh" in step.get("run", "")]
    summary = FOLDER / "merge-summary"
    code, printed = run(["bash", "-e", "-c", step["run"]], POLICY="gate.toml", BASELINE="", SHARDS_RESULT="success", GITHUB_STEP_SUMMARY=str(summary))
    check("the gate on GitHub's shards fails, with annotations", code == 1 and "::error " in printed, printed)
    check("it writes the summary", summary.read_text().startswith("## wrack gate: FAIL"))
    (line,) = gitlab["wrack:gate"]["script"]
    code, printed = run(["bash", "-c", line], **gitlab["variables"] | {"SCENARIOS": "good"})
    check("GitLab's gate passes good scenarios", code == 0, printed)
    reports = gitlab["wrack:gate"]["artifacts"]["reports"].values()
    check("all reports for GitLab exist", all((FOLDER / report).is_file() for report in reports))
    settings = kubernetes("sweep")["ConfigMap"]
    sources = [container_of(template)["envFrom"] for template in ["sweep", "merge"]]
    check("both Jobs read the same settings", sources == [[{"configMapRef": settings["metadata"]}]] * 2)
    pod = settings["data"] | subject | {"SHARDS": "2", "OUT": "pods", "MERGED": "pods-merged", "REPORTS": "pods-gate"}
    for index in ["0", "1"]:
        code, printed = run(container["command"], JOB_COMPLETION_INDEX=index, **pod)
        check(f"the pod with index {index} finishes", code == 0, printed)
    code, printed = run(container_of("merge")["command"], **pod)
    check("the gate on the pods' shards fails", code == 1 and "FAIL gate" in printed, printed)
    check("it writes SARIF", "LUPD" in (FOLDER / "pods-gate/wrack.sarif").read_text())
    merged = [(FOLDER / name / "runs.jsonl").read_bytes() for name in ["wrack-merged", "pods-merged"]]
    check("both merges have the same bytes", merged[0] == merged[1])


def hooks():
    project = FOLDER / "hooks"
    (project / "scenarios/short").mkdir(parents=True)
    manifest = yaml.safe_load((CI / "pre-commit/hooks.yaml").read_text())
    config = {"repos": [{"repo": "local", "hooks": manifest}]}
    (project / ".gitignore").write_text(".wrack\n")
    (project / ".pre-commit-config.yaml").write_text(yaml.safe_dump(config))
    home = {"PRE_COMMIT_HOME": str(FOLDER / "hooks-home")}
    run(["git", "init", "--quiet", str(project)])
    for text, expected in [(GOOD, 0), (WRONG, 1), (BAD, 1)]:
        (project / "scenarios/short/short.toml").write_text(text)
        run(["git", "-C", str(project), "add", "--all"])
        words = ["bash", "-c", f"cd hooks && {TOOLS}/pre-commit run --all-files"]
        code, printed = run(words, **home)
        check(f"the hook over a changed scenario exits {expected}", code == expected, printed)
    (project / "scenarios/short/short.toml").write_text(GOOD)
    words = ["bash", "-c", f"cd hooks && {TOOLS}/pre-commit run --all-files --hook-stage pre-push"]
    code, printed = run(words, **home)
    check("the hook before a push passes", code == 0 and "determinism" in printed, printed)


for name, text in [("good", GOOD), ("bad", BAD)]:
    (FOLDER / name).mkdir(parents=True)
    (FOLDER / name / "short.toml").write_text(text)
(FOLDER / "empty").mkdir()
(FOLDER / "bin").mkdir()
(FOLDER / "gate.toml").write_text('seeds = "0..2"\n')
(FOLDER / "ci").symlink_to(CI)
lint()
namespaces()
packages()
release()
github()
shards_and_merge()
hooks()

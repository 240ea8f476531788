# The image for the Jobs in this folder: Wrack, and the project with its scenarios and Wrack's ci/ folder.
# Add the programs of your systems, unless they come from a registry or an archive: a pod has no builder.
#
#   docker build --file ci/kubernetes/Dockerfile --tag registry.example/wrack:latest .
FROM python:3.13-slim
# The wheel to install, with its checksum. Build it with Wrack's ci/package.sh, and put it on your server.
ARG WRACK_PACKAGE=https://packages.example.com/wrack-0.6.0-py3-none-manylinux_2_28_x86_64.whl#sha256=CHECKSUM
RUN pip install --no-cache-dir "$WRACK_PACKAGE"
COPY . /project

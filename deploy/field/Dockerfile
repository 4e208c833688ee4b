# The image for the chart of the platform's own package manager, which starts it without
# arguments (docs/takeover.md). `make image-field` makes the same without Docker:
#
#   docker build -f deploy/field/Dockerfile --build-arg IMAGE=oprc-pm:VERSION .
#
# FIELD is the image in use: the platform's web pages are nowhere else.
ARG IMAGE=oprc-pm
ARG FIELD=ghcr.io/pawissanutt/oaas-rs/pm:latest
FROM ${FIELD} AS field
FROM ${IMAGE}
COPY --from=field /app/static /app/static
ENV OPRC_COMPATIBLE=field
# The platform's clients send no token.
ENV OPRC_INSECURE=true
ENV STATIC_DIR=/app/static

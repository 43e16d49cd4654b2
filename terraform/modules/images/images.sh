#!/bin/sh
# Builds and pushes the images that ECR does not have yet. POSIX shell, so that it runs on macOS.
#
#   images.sh check|push REGION REPOSITORY TAG ROLE...
#
# `check` prints {"problem": "..."} and always succeeds. `push` also reads REGISTRY_HOST and
# ARCHITECTURE from the environment, and CONTENT_TAGS, a list of ROLE:TAG to add to the images.
set -eu

action=$1 region=$2 repository=$3 tag=$4
shift 4
export AWS_PAGER=""

# Succeeds if the role's image exists. Otherwise $response is the AWS CLI's error.
is_pushed() {
  response=$(aws ecr describe-images --region "$region" --repository-name "$repository/$1" \
    --image-ids "imageTag=$tag" 2>&1)
}

bake() (
  cd "$(dirname "$0")/../../.."
  # The Bake file reads these variables, but the tag does not reflect them.
  unset BASE_IMAGE REVISION SOURCE
  docker buildx bake --file images/docker-bake.hcl "$@"
)

docker_problem() {
  if ! command -v docker >/dev/null; then
    echo "Docker is not installed."
  elif ! docker buildx version >/dev/null 2>&1; then
    echo "Docker's Buildx plugin is not installed."
  elif ! error=$(bake --print 2>&1 >/dev/null); then
    echo "Buildx cannot read the Bake file, and may need an upgrade ($error)."
  elif ! error=$(docker version 2>&1 >/dev/null); then
    echo "Docker is not running, or this user cannot access it ($error)."
  elif ! error=$(docker buildx inspect 2>&1) || error=$(echo "$error" | grep '^Error:'); then
    # Buildx reports an unreachable builder in its output and still succeeds.
    echo "the selected Buildx builder is not usable ($error)."
  fi
}

# Docker is required only while an image is missing.
problem() {
  if ! command -v aws >/dev/null; then
    echo "the AWS CLI is not installed."
    return
  fi
  for role; do
    is_pushed "$role" && continue
    case $response in
      *ImageNotFoundException* | *RepositoryNotFoundException*) docker_problem ;;
      *) echo "the AWS CLI cannot read ECR ($response)." ;;
    esac
    return
  done
}

check() {
  message=$(problem "$@" | LC_ALL=C tr -cs '!-~' ' ' | sed 's/[\\"]/\\&/g; s/( /(/; s/ $//')
  printf '{"problem": "%s"}\n' "$message"
}

push() {
  # Tags are immutable, and a rebuild has another digest, so an interrupted push must resume with
  # the missing images only.
  missing=""
  for role; do
    if is_pushed "$role"; then
      echo "$repository/$role:$tag is already in the registry"
    else
      case $response in
        *ImageNotFoundException*) missing="$missing $role" ;;
        *) printf '%s\n' "$response" >&2 && exit 1 ;;
      esac
    fi
  done
  [ -n "$missing" ] || return 0

  # The login uses the user's Docker configuration, which also holds the contexts and plugins.
  aws ecr get-login-password --region "$region" |
    docker login --username AWS --password-stdin "$REGISTRY_HOST"

  echo "Building and pushing$missing for linux/$ARCHITECTURE"
  # Without attestations each image is a single manifest. Docker's classic image store supports
  # nothing else, and ECR's lifecycle policy would count the parts of an index as images.
  export ATTEST=false BUILDX_NO_DEFAULT_ATTESTATIONS=1
  export REGISTRY="$REGISTRY_HOST/$repository" VERSION="$tag" PLATFORMS="linux/$ARCHITECTURE"
  # shellcheck disable=SC2086 # one argument per role
  bake --progress plain --push $missing
}

# A tag that exists already stays on its image, which has the same code.
add_content_tags() {
  for name in ${CONTENT_TAGS:-}; do
    if ! (tag=${name#*:} && is_pushed "${name%:*}"); then
      set -- --region "$region" --repository-name "$repository/${name%:*}"
      manifest=$(aws ecr batch-get-image "$@" --image-ids "imageTag=$tag" \
        --query 'images[0].imageManifest' --output text)
      aws ecr put-image "$@" --image-tag "${name#*:}" --image-manifest "$manifest" >/dev/null
    fi
  done
}

case $action in
  check) check "$@" ;;
  push)
    push "$@"
    add_content_tags
    ;;
  *) echo "images.sh: the action must be check or push, not '$action'" >&2 && exit 2 ;;
esac

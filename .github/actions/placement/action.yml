name: QONNECT placement
description: Validates a repository of QONNECT, and shows on a pull request what it would change in the fleet.
branding: {icon: map-pin, color: green}

inputs:
  path:
    description: The repository, or the folder in it that holds fleet.yaml.
    default: .
  strict:
    description: "`true` lets warnings fail the job."
    default: "false"
  snapshot:
    description: What runs, for the plan; a file that `qonnect export` wrote, or the URL of a lead. Without it nothing runs yet.
    default: ""
  snapshot-token:
    description: The token of a reader, where a lead is asked.
    default: ""
  snapshot-authority:
    description: The certificate of the authority that has signed those of the leads, as PEM.
    default: ""
  snapshot-certificate:
    description: The certificate of a reader as PEM, instead of a token.
    default: ""
  snapshot-key:
    description: The private key of that certificate, as PEM.
    default: ""
  comment:
    description: "`false` leaves the plan in the summary of the job alone."
    default: "true"
  token:
    description: Writes the comment; needs `pull-requests` write.
    default: ${{ github.token }}

outputs:
  changes:
    description: "`true` if the pull request changes what runs or where, `false` if it does not; empty on a push."
    value: ${{ steps.plan.outputs.changes }}

runs:
  using: composite
  steps:
    - name: Install
      shell: bash
      run: '"$GITHUB_ACTION_PATH/install.sh"'
    - name: Validate
      shell: bash
      env:
        REPOSITORY_PATH: ${{ inputs.path }}
        STRICT: ${{ inputs.strict }}
      run: '"$GITHUB_ACTION_PATH/validate.sh"'
    - name: Plan
      id: plan
      if: github.event_name == 'pull_request'
      shell: bash
      env:
        REPOSITORY_PATH: ${{ inputs.path }}
        SNAPSHOT: ${{ inputs.snapshot }}
        SNAPSHOT_TOKEN: ${{ inputs.snapshot-token }}
        SNAPSHOT_AUTHORITY: ${{ inputs.snapshot-authority }}
        SNAPSHOT_CERTIFICATE: ${{ inputs.snapshot-certificate }}
        SNAPSHOT_KEY: ${{ inputs.snapshot-key }}
        BASE: ${{ github.base_ref }}
      run: '"$GITHUB_ACTION_PATH/plan.sh"'
    - name: Comment
      if: github.event_name == 'pull_request' && inputs.comment == 'true'
      shell: bash
      env:
        PULL_REQUEST: ${{ github.event.pull_request.number }}
        TOKEN: ${{ inputs.token }}
      run: '"$GITHUB_ACTION_PATH/comment.sh"'

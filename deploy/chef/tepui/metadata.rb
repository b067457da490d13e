# frozen_string_literal: true

name 'tepui'
description 'Installs Tepui, and sets up a master, an agent or both'
license 'Apache-2.0'
version '0.6.0'
chef_version '>= 16'

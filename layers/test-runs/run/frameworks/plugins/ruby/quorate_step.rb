# frozen_string_literal: true

# What the plugins for Ruby share. It writes the events of ../../common/plugin-events.ts.
module QuorateStep
  IN = ENV.fetch('QUORATE_TEST_IN')
  OUT = ENV.fetch('QUORATE_TEST_OUT')
  PROJECT = File.join(Dir.pwd, '')
  # Tests may replace the clock and the file system, but not what these objects hold.
  CLOCK = Process.method(:clock_gettime)
  EVENTS = File.open(File.join(OUT, 'events.jsonl'), 'ab').tap { |file| file.sync = true }

  class << self
    # Returns the text of an input of this step, or nil if it has none of that name.
    def input(name)
      path = File.join(IN, name)
      File.read(path, encoding: 'UTF-8') if File.exist?(path)
    end

    def now_ms
      CLOCK.call(Process::CLOCK_MONOTONIC, :float_millisecond)
    end

    def emit(event, fields)
      EVENTS.write("#{json_of(fields.merge(event: event))}\n")
    rescue IOError, SystemCallError
      # A test may have closed all files. That only costs a command that runs whole its report.
      raise unless WHOLE
    end

    # Lists the files. The first note says why they must not be divided.
    def list(files, notes)
      # SimpleCov would report a process without tests, and its formatters may upload that.
      ::SimpleCov.at_exit { nil } if defined?(::SimpleCov) && ::SimpleCov.respond_to?(:at_exit) && measures_coverage?
      File.write(File.join(OUT, 'notes'), notes.join("\n")) if notes.first
      emit('list', tests: files.map { |file| { id: file, suite: file, name: nil, group: file } })
    end

    # Returns whether a block or a method is of the project, and not of Ruby, an installed gem or these plugins.
    def own?(code)
      file = code.source_location&.first
      !file.nil? && !File.expand_path(file).start_with?(*library_folders)
    end

    # Returns true only in the first process of a step that calls it.
    def claim
      Dir.mkdir(File.join(IN, 'claimed'))
      true
    rescue Errno::EEXIST
      false
    end

    def library_folders
      folders = [*Gem.path, *RbConfig::CONFIG.values_at('rubylibprefix', 'vendordir', 'sitedir'), __dir__].compact
      folders.select { |folder| File.directory?(folder) }.flat_map { |one| ["#{one}/", "#{File.realpath(one)}/"] }
    end

    def path_in_project(path)
      File.expand_path(path, PROJECT).delete_prefix(PROJECT)
    end

    # Encodes a value as JSON. Requiring the library for JSON would add methods to all objects, and could activate the
    # wrong version of its gem.
    def json_of(value)
      case value
      when Hash then "{#{value.map { |key, one| "#{json_of(key.to_s)}:#{json_of(one)}" }.join(',')}}"
      when Array then "[#{value.map { |one| json_of(one) }.join(',')}]"
      when String then %("#{utf8_of(value).gsub(/["\\\x00-\x1f]/) { |one| format('\\u%04x', one.ord) }}")
      when nil then 'null'
      else value.to_s
      end
    end

    def utf8_of(text)
      text.dup.force_encoding(Encoding::UTF_8).scrub
    end

    def one_line_of(text)
      utf8_of(text.to_s).strip.gsub(/\s*\n\s*/, ' ')
    end

    # Replaces a method by a block, which gets the former method and the argument. With `prepend`, a program that later
    # gives the method an alias and calls it would never return.
    def wrap(owner, name)
      former = owner.instance_method(name)
      former = former.super_method until former.owner == owner
      owner.send(:remove_method, name)
      owner.send(:define_method, name) { |argument| yield former.bind(self), argument }
    end

    def measures_coverage?
      defined?(::Coverage) && (!::Coverage.respond_to?(:running?) || ::Coverage.running?)
    end
  end

  # The id of the command if it runs whole.
  WHOLE = input('whole')
  # The files of the batch, or nil if this step lists them or runs whole.
  BATCH = input('batch')&.split("\n")
end

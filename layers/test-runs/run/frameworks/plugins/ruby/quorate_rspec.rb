# frozen_string_literal: true

require_relative 'quorate_step'

# Lets RSpec load its files as usual, and then lists them, runs those of one batch, or observes all. It also writes the
# remarks of ../../../dispatch/remarks.ts.
module QuorateRSpec
  REMARKS = File.open(File.join(QuorateStep::OUT, 'remarks.jsonl'), 'ab').tap { |file| file.sync = true }
  # This file exists while spec files load, and while the examples of a batch run.
  RUNNING = File.join(QuorateStep::IN, 'running')
  # RSpec sends these to its listeners after the last example.
  LAST_NOTIFICATIONS = %i[stop start_dump dump_pending dump_failures deprecation_summary dump_summary seed close].freeze
  EXAMPLE_NOTIFICATIONS =
    %i[example_finished example_passed example_pending example_failed example_group_finished].freeze

  class << self
    attr_reader :running

    # Runs the user's code. Any further RSpec that starts meanwhile, in this process or another, belongs to that code.
    def while_running
      mark_as_running(true)
      yield
    ensure
      mark_as_running(false)
    end

    # Returns the file that RSpec was loading when the group was defined, even if a helper in another file has defined
    # it.
    def file_of(group)
      QuorateStep.path_in_project(group.metadata[:rerun_file_path])
    end

    def reason_to_run_whole
      config = RSpec.configuration
      return 'the version of RSpec is not tested' unless RSpec::Core::Version::STRING.match?(/\A3\.(9|\d\d)\./)
      return 'it stops after a failure' if config.fail_fast
      return 'it does not run all of its examples' if config.dry_run? || config.only_failures?
      return 'it sets the exit code of failures' if config.failure_exit_code != 1
      return 'it measures the coverage' if QuorateStep.measures_coverage?

      'it profiles the examples' if config.profile_examples
    end

    def reason_to_stay_together
      config = RSpec.configuration
      return if QuorateStep.input('split')

      return 'workers may share one database; --split file divides it' if defined?(::ActiveRecord) || defined?(::Sequel)
      return 'a formatter writes a file about all examples; --split file divides it' if writes_report?(config)
      return 'a formatter or listener may judge all examples; --split file divides it' if custom_listener?(config)

      'an after(:suite) hook may judge all examples; --split file divides it' if last_hook?(config)
    end

    private

    def mark_as_running(is_running)
      @running = is_running
      is_running ? File.write(RUNNING, '') : File.delete(RUNNING)
    rescue SystemCallError
      # A test may have replaced the file system or changed the user, which must not fail the run.
      nil
    end

    def writes_report?(config)
      config.formatters.any? { |one| one.respond_to?(:output) && one.output.is_a?(File) }
    end

    def custom_listener?(config)
      listeners = LAST_NOTIFICATIONS.flat_map { |name| config.reporter.registered_listeners(name) }
      listeners.any? { |one| !one.class.name.to_s.start_with?('RSpec::Core::') } || own_example_listener?(config)
    end

    # Returns whether the project listens to single examples. Listeners of gems usually only show the progress.
    def own_example_listener?(config)
      EXAMPLE_NOTIFICATIONS.any? do |name|
        listeners = config.reporter.registered_listeners(name)
        listeners.any? { |one| one.respond_to?(name) && QuorateStep.own?(one.method(name)) }
      end
    end

    # Returns whether there is an after(:suite) hook. That of WebMock does not count, because it only turns WebMock off.
    def last_hook?(config)
      files = config.instance_variable_get(:@after_suite_hooks).map { |hook| hook.block.source_location&.first.to_s }
      files.any? { |file| !file.end_with?('/webmock/rspec.rb') }
    end
  end

  # Turns the examples of each file into cases.
  class Listener
    NOTIFICATIONS = %i[example_started example_finished example_passed example_pending example_failed message].freeze

    attr_reader :printed

    def initialize
      @file = nil
      @setup_error = nil
      # The time and the cases of each file that has begun and not ended.
      @files = {}
      @cases = []
      @printed = nil
    end

    # Runs the block for a part of a file, and returns its result.
    def record(file, is_last)
      # A file that RSpec leaves out after a failure must get no result, or a quarantine of that failure would hide it.
      return false if RSpec.world.wants_to_quit && !@setup_error && !@files.key?(file)

      @file = file
      own = @files[file] ||= { ms: 0, cases: @setup_error ? [failure_of_file('a before(:suite) hook failed', @setup_error)] : [] }
      @cases = own[:cases]
      began = QuorateStep.now_ms
      QuorateStep.emit('start', test: file)
      yield.tap do
        own[:ms] += QuorateStep.now_ms - began
        QuorateStep.emit('end', @files.delete(file).merge(test: file)) if is_last
      end
    end

    # Fails a file if RSpec has stopped within it. The quarantine of an example must not excuse those that follow.
    def note_unreached(group)
      return if @setup_error || !RSpec.world.wants_to_quit
      return if group.descendant_filtered_examples.all? { |example| example.execution_result.status }

      @cases << failure_of_file('RSpec has stopped before some of its examples', '')
    end

    def example_started(notification)
      QuorateStep.emit('start', test: @file, name: notification.example.full_description)
      @printed = []
    end

    # RSpec sends this before the result, which its formatters then print.
    def example_finished(_notification)
      @output = (@printed || []).join
      @printed = nil
    end

    def example_passed(notification)
      add(notification.example, status: 'passed')
    end

    def example_pending(notification)
      add(notification.example, status: 'skipped', message: notification.example.execution_result.pending_message.to_s)
    end

    def example_failed(notification)
      example = notification.example
      message = QuorateStep.one_line_of(example.exception.message)
      output = [QuorateStep.utf8_of(notification.fully_formatted(nil)), @output].join("\n")
      @output = ''
      add(example, status: 'failed', message: message, output: output, selector: [example.id])
    end

    # Reports an error in a hook of a group or of the suite, which has no example. Otherwise it would show only in the
    # exit code, where a quarantined failure would hide it. An error before the first file counts as a failure of each
    # file instead, so that another worker retries them.
    def message(notification)
      return unless RSpec.world.non_example_failure

      text = QuorateStep.utf8_of(notification.message.to_s)
      @file ? QuorateStep.emit('error', text: text) : @setup_error ||= text
    end

    private

    def failure_of_file(message, output)
      { suite: @file, name: @file, file: @file, ms: 0, status: 'failed', message: message, output: output, outside: true }
    end

    def add(example, outcome)
      name = example.full_description
      @cases << outcome.merge(suite: @file, name: name, file: @file, ms: 1000 * example.execution_result.run_time.to_f)
      return if @output.empty?

      REMARKS.write("#{QuorateStep.json_of(kind: 'output', source: "#{@file}##{name}", text: @output)}\n")
    end
  end

  # Reports each example of a command that runs whole.
  class Observer < Listener
    NOTIFICATIONS = %i[example_passed example_pending example_failed].freeze

    def self.install
      QuorateStep.wrap(RSpec::Core::Runner, :run_specs) do |run_specs, groups|
        RSpec.configuration.reporter.register_listener(new, *NOTIFICATIONS) unless RSpec.configuration.dry_run?
        run_specs.call(groups)
      end
    end

    private

    def add(example, outcome)
      @file = QuorateRSpec.file_of(example.example_group)
      @output = ''
      super
      QuorateStep.emit('end', test: QuorateStep::WHOLE, ms: @cases.last[:ms], cases: [@cases.pop])
    end
  end

  LISTENER = Listener.new

  # Copies what an example writes to a standard stream.
  module Stream
    def write(*texts)
      LISTENER.printed&.concat(texts.map { |text| QuorateStep.utf8_of(text.to_s) })
      super
    end
  end

  # Notices when RSpec loads its files, which may start another RSpec too.
  module Loading
    def load_spec_files
      QuorateRSpec.running ? super : QuorateRSpec.while_running { super }
    end
  end

  # Takes over once RSpec has loaded all files and applied its filters.
  module Runner
    def run_specs(groups)
      return super if QuorateRSpec.running

      selected = groups.reject { |group| group.descendant_filtered_examples.empty? }
      files = selected.group_by { |group| QuorateRSpec.file_of(group) }
      return list(files.keys) unless QuorateStep::BATCH

      RSpec.configuration.reporter.register_listener(LISTENER, *Listener::NOTIFICATIONS)
      [$stdout, $stderr].each { |stream| stream.singleton_class.prepend(Stream) }
      QuorateRSpec.while_running { super(parts_of_batch(selected, files.slice(*QuorateStep::BATCH))) }
    end

    private

    # Returns the groups of the batch in the order of RSpec, which may alternate between files.
    def parts_of_batch(groups, wanted)
      groups.flat_map do |group|
        file = QuorateRSpec.file_of(group)
        wanted.key?(file) ? [FilePart.new(file, group, group.equal?(wanted[file].last))] : []
      end
    end

    # Lists the files, and returns the exit code of the listing.
    def list(files)
      reason = files.empty? ? 'it selects no examples' : QuorateRSpec.reason_to_run_whole
      QuorateStep.list(files, reason ? [reason] : [QuorateRSpec.reason_to_stay_together, 'together'])
      0
    end
  end

  # A top-level group that reports to its file.
  FilePart = Struct.new(:file, :group, :is_last) do
    def descendants
      group.descendants
    end

    def run(reporter)
      LISTENER.record(file, is_last) { group.run(reporter).tap { LISTENER.note_unreached(group) } }
    end
  end
end

# An RSpec that a test starts must run by itself. It still loads this file if Bundler has restored the first variables.
if ENV.key?('QUORATE_TEST_SPEC_OPTS')
  ENV['SPEC_OPTS'] = ENV.delete('QUORATE_TEST_SPEC_OPTS').yield_self { |options| options unless options.empty? }
end
if QuorateStep::WHOLE
  QuorateRSpec::Observer.install if QuorateStep.input('alone').nil? || QuorateStep.claim
elsif !File.exist?(QuorateRSpec::RUNNING)
  RSpec::Core::Configuration.prepend(QuorateRSpec::Loading)
  RSpec::Core::Runner.prepend(QuorateRSpec::Runner)
end

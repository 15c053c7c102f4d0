# frozen_string_literal: true

require_relative 'quorate_step'
require_relative 'quorate_test_files'

# Lets Rails load its tests as usual, and then lists their files, runs those of one batch, or observes all. Ruby loads
# this file into each process of the command, and the first one that starts Minitest takes over.
module QuorateRails
  # Whether other workers run tests at the same time.
  IS_DIVIDED = !QuorateStep.input('divides').nil? && ENV.fetch('QUORATE_TEST_WORKERS', '1') != '1'
  # The number that Rails would give this worker.
  WORKER = Integer(ENV.fetch('QUORATE_TEST_WORKER', '1')) - 1

  class << self
    attr_reader :reporter

    def install
      QuorateStep.wrap(Minitest.singleton_class, :init_plugins) do |init_plugins, options|
        init_plugins.call(options).tap { take_over(options) }
      end
    end

    def minitest_loaded?
      defined?(Minitest) && Minitest.respond_to?(:init_plugins)
    end

    # Runs when all tests are loaded, and none has started.
    def take_over(options)
      return unless QuorateStep::WHOLE || QuorateStep.claim

      hide_plugin
      files = TestFiles.new(Minitest::Runnable.runnables)
      return list(files.all, options) unless QuorateStep::WHOLE || QuorateStep::BATCH

      files.keep_only(QuorateStep::BATCH) if QuorateStep::BATCH
      Minitest.parallel_executor = (own_databases? ? WorkerExecutor : Executor).new if IS_DIVIDED
      Minitest.singleton_class.prepend(Completion)
      Minitest.reporter << (@reporter = Reporter.new(files))
      # Asking classes for their tests has drawn random numbers, from which Minitest takes the order of the classes.
      srand(options[:seed])
    rescue StandardError
      # Classes that are not understood must not fail a run that is only observed.
      raise unless QuorateStep::WHOLE

      srand(options[:seed])
    end

    private

    # Returns whether Rails should create databases for this worker. Those that no other worker uses stay as they are,
    # with their seeds, unless the application calls `parallelize` or `parallelize_setup`, and so expects new ones.
    def own_databases?
      return true if Minitest.parallel_executor.class.name.to_s.start_with?('ActiveSupport::')
      return true if setup_hooks?

      !ActiveRecord::Base.configurations.configs_for(env_name: Rails.env).all? { |config| unshared?(config) }
    rescue StandardError
      true
    end

    # Returns whether parallel workers have another hook than the one that creates their databases.
    def setup_hooks?
      files = ActiveSupport::Testing::Parallelization.after_fork_hooks.map { |hook| hook.source_location.first }
      files.any? { |file| !file.end_with?('active_record/test_databases.rb') }
    end

    # Returns whether a database is certain to be in this worker's copy of the project, or in one of its services.
    def unshared?(config)
      has_services = ENV.key?('QUORATE_TEST_OWN_SERVICES')
      return config.adapter == 'sqlite3' && (has_services || in_application?(config.database)) unless config.host

      require 'socket'
      has_services && Addrinfo.getaddrinfo(config.host, nil).all? { |one| one.ipv4_loopback? || one.ipv6_loopback? }
    end

    def in_application?(path)
      !path.start_with?('file:') && File.realdirpath(path, Rails.root).start_with?("#{File.realpath(Rails.root)}/")
    end

    def hide_plugin
      ENV['RUBYOPT'] &&= ENV['RUBYOPT'].sub(/ ?-r\S*quorate_(?:rails|observe)\b/, '')
      ENV['RUBYLIB'] &&= (ENV['RUBYLIB'].split(':') - [QuorateStep::IN]).join(':')
    end

    def list(files, options)
      QuorateStep.list(files, [files.empty? ? 'it has no tests' : reason_to_stay_together(options)])
      Minitest::Runnable.runnables.clear
      after_run_blocks.delete_if { |block| QuorateStep.own?(block) }
      Minitest.reporter.reporters.delete_if { |reporter| own_reporter?(reporter) }
      Minitest.parallel_executor = Executor.new
    end

    def reason_to_stay_together(options)
      return 'it stops after a failure' if options[:fail_fast]
      # Minitest fails if a process finds no test with the name.
      return 'it selects tests by their names' if options[:filter] || options[:include]
      return 'it measures the coverage' if QuorateStep.measures_coverage?
      return 'it profiles the tests' if options[:profile]
      return if QuorateStep.input('split')

      judge = own_judge
      "#{judge} may judge all tests; --split file divides it" if judge
    end

    # Names code of the application that runs after all tests, and can fail them.
    def own_judge
      return 'a block of after_run' if after_run_blocks.any? { |block| QuorateStep.own?(block) }

      # A reporter can lie inside another one, and need not inherit from Minitest's.
      reporters = Minitest.reporter.reporters + ObjectSpace.each_object(Minitest::AbstractReporter).to_a
      'a reporter' if reporters.any? { |one| own_reporter?(one) } || QuorateStep.own?(Minitest.method(:run))
    end

    def own_reporter?(reporter)
      %i[record report passed?].any? { |name| reporter.respond_to?(name) && QuorateStep.own?(reporter.method(name)) }
    end

    def after_run_blocks
      Minitest.class_variable_defined?(:@@after_run) ? Minitest.class_variable_get(:@@after_run) : []
    end
  end

  # Replaces the processes or threads in which Rails would run tests.
  class Executor
    def start; end

    def <<(work)
      test_class, name, reporter = work
      reporter.prerecord(test_class, name)
      # Plugins for retries extend this function, which Minitest 6 no longer has.
      has_function = Minitest.respond_to?(:run_one_method)
      reporter.record(has_function ? Minitest.run_one_method(test_class, name) : test_class.new(name).run)
    end

    def shutdown; end
  end

  # Makes this process one of the parallel workers of Rails. Its hooks create the worker's databases.
  class WorkerExecutor < Executor
    def start
      ActiveSupport::TestCase.parallel_worker_id = WORKER if ActiveSupport::TestCase.respond_to?(:parallel_worker_id=)
      hooks(:before_fork_hooks).each(&:call)
      hooks(:after_fork_hooks).each { |hook| hook.call(WORKER) }
    end

    def shutdown
      hooks(:run_cleanup_hooks).each { |hook| hook.call(WORKER) }
    end

    private

    def hooks(name)
      owner = ActiveSupport::Testing::Parallelization
      owner.respond_to?(name) ? owner.public_send(name) : []
    end
  end

  # Turns the results of Minitest into the cases of their files.
  class Reporter
    attr_writer :has_run_all

    def initialize(files)
      @files = files
      @unfinished = files.of_classes
      @cases = files.all.to_h { |file| [file, []] }
      @first_file = files.all.first
    end

    def start; end

    def prerecord(test_class, name)
      return if QuorateStep::WHOLE

      # Only a divided run is sure to have one class after the other.
      finish_class(@current) if IS_DIVIDED && @current && @current != test_class
      @current = test_class
      file = @files.of_test(test_class.name, name).first
      QuorateStep.emit('start', test: file, name: name.to_s) if file
    end

    def record(result)
      files = @files.of_test(result.class_name, result.name, result.source_location&.first)
      # If it is not known which file has a failure, the quarantine of one must not excuse it.
      files = files.take(1) if result.passed? || result.skipped? || QuorateStep::WHOLE
      (files.empty? ? [@first_file] : files).each { |file| add(result, file) }
    end

    def report
      @cases.keys.each { |file| finish_file(file) } if @has_run_all
    end

    def passed?
      true
    end

    private

    def add(result, file)
      one = { suite: result.class_name.to_s, name: result.name.to_s, file: file, ms: 1000 * result.time.to_f }
      (@cases[file] ||= []) << one.merge(outcome_of(result, file))
      finish_file(file) if QuorateStep::WHOLE
    end

    def outcome_of(result, file)
      return { status: 'passed' } if result.passed?

      message = QuorateStep.one_line_of(QuorateStep.utf8_of(result.failure.message.to_s).sub(/\n {4}\S.*/m, ''))
      return { status: 'skipped', message: message } if result.skipped?

      { status: 'failed', message: message, output: result.to_s, selector: [file, '-n', result.name.to_s] }
    end

    def finish_class(test_class)
      files = @unfinished.delete(test_class) || []
      files.each { |file| finish_file(file) if @unfinished.values.none? { |others| others.include?(file) } }
    end

    def finish_file(file)
      cases = @cases.delete(file)
      QuorateStep.emit('end', test: QuorateStep::WHOLE || file, ms: cases.sum { |one| one[:ms] }, cases: cases)
    end
  end

  # Tells the reporter that Minitest has run all tests.
  module Completion
    # Minitest also reports after an interruption. These two functions, of versions 5 and 6, return only without one.
    %i[__run run_all_suites].each do |name|
      define_method(name) { |*arguments| super(*arguments).tap { QuorateRails.reporter&.has_run_all = true } }
    end
  end
end

if QuorateRails.minitest_loaded?
  QuorateRails.install
else
  # Requiring Minitest here could activate another version than Bundler would choose, so this waits for its definition.
  TracePoint.new(:end) do |point|
    next unless Module.instance_method(:name).bind(point.self).call == 'Minitest::Runnable'

    QuorateRails.install
    point.disable
  end.enable
end

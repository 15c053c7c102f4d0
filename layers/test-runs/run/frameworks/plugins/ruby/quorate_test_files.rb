# frozen_string_literal: true

require_relative 'quorate_step'

module QuorateRails
  # Notes which file has created each class of tests, and which has given it each test. The source of a test does not
  # show that if a module or a macro defines it, and several files may add tests to one class.
  module Origins
    TEST_FILE = %r{(?:_test|_spec|/test_(?!helper|case)\w+)\.rb\z}.freeze
    CLASSES = {}.compare_by_identity
    TESTS = {}.compare_by_identity
    # Runs at the end of each `class` statement.
    TRACE = TracePoint.new(:end) do |point|
      next unless defined?(Minitest::Runnable) && Class === point.self && Minitest::Runnable >= point.self

      Minitest::Runnable.singleton_class.prepend(Origins)
      next unless TEST_FILE.match?(point.path)

      tests = TESTS[point.self] ||= {}
      point.self.public_instance_methods.grep(/\Atest_/).each { |name| tests[name.to_s] ||= point.path }
    end
    TRACE.enable

    # Returns the path of the file that has a test.
    def self.of(test_class, name)
      TESTS.dig(test_class, name.to_s) || CLASSES[test_class] || test_class.instance_method(name).source_location.first
    end

    def inherited(test_class)
      paths = caller_locations.map { |location| location.path.to_s }
      CLASSES[test_class] = paths.grep(TEST_FILE).first
      super
    end
  end

  # The tests of all loaded classes, by their files.
  class TestFiles
    def initialize(classes)
      Origins::TRACE.disable
      @by_class = classes.to_h do |one|
        [one, one.runnable_methods.group_by { |name| QuorateStep.path_in_project(Origins.of(one, name)) }]
      end
      @by_class.reject! { |_, tests| tests.empty? }
    end

    def all
      @by_class.values.flat_map(&:keys).uniq.sort
    end

    # Returns the files of each class.
    def of_classes
      @by_class.transform_values(&:keys)
    end

    # Returns the files that may have a test. Rails passes on only the name of its class, which several descriptions
    # can have. The source of the test tells them apart, unless they share it.
    def of_test(class_name, name, source = nil)
      files = by_names.fetch([class_name, name.to_s], [])
      own = source && QuorateStep.path_in_project(source)
      files.include?(own) ? [own] : files.uniq
    end

    # Removes the tests of all other files.
    def keep_only(files)
      @by_class.each do |test_class, tests|
        others = tests.keys - files
        leave_out(test_class, others.flat_map { |file| tests.delete(file) }) unless others.empty?
      end
      Minitest::Runnable.runnables.reject! { |one| @by_class[one]&.empty? }
    end

    private

    def by_names
      @by_names ||= @by_class.each_with_object({}) do |(test_class, tests), files|
        tests.each { |file, names| names.each { |name| (files[[test_class.name, name.to_s]] ||= []) << file } }
      end
    end

    def leave_out(test_class, names)
      test_class.singleton_class.prepend(Module.new do
        define_method(:runnable_methods) { equal?(test_class) ? super() - names : super() }
      end)
    end
  end
end

# frozen_string_literal: true

require_relative 'quorate_step'

module QuorateRails
  # Knows which file has each test. Several files may add tests to one class, or describe classes with the same name.
  class TestFiles
    TEST_FILE = /_(?:test|spec)\.rb\z/.freeze

    def initialize(classes)
      with_tests = classes.reject { |one| one.runnable_methods.empty? }
      # A result names only its class. The first file of a name also has the tests that helpers define.
      @by_name = with_tests.group_by(&:name).transform_values { |same| files_with(same) }
      @by_class = with_tests.to_h { |one| [one, one.runnable_methods.group_by { |name| of_test(one, name) }] }
    end

    def all
      @by_class.values.flat_map(&:keys).uniq.sort
    end

    # Returns the files of each class.
    def of_classes
      @by_class.transform_values(&:keys)
    end

    def of_test(test_class, name)
      choose(test_class.name, location_of(test_class, name)) if @by_name.key?(test_class.name)
    end

    def of_result(result)
      choose(result.class_name, result.source_location) if @by_name.key?(result.class_name)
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

    def leave_out(test_class, names)
      test_class.singleton_class.prepend(Module.new do
        define_method(:runnable_methods) { equal?(test_class) ? super() - names : super() }
      end)
    end

    def choose(name, location)
      file = path_of(location)
      @by_name[name].include?(file) ? file : @by_name[name].first
    end

    def files_with(classes)
      own = classes.flat_map do |one|
        names = one.runnable_methods.select { |name| one.instance_method(name).owner == one }
        names.map { |name| path_of(location_of(one, name)) }
      end
      classes.map { |one| main_file(one) }.sort | own.grep(TEST_FILE)
    end

    def main_file(test_class)
      path_of(definition_of(test_class) || location_of(test_class, test_class.runnable_methods.min))
    end

    # Returns where a class is defined, or nil if it is no constant, like the classes that `describe` creates.
    def definition_of(test_class)
      name = Module.instance_method(:name).bind(test_class).call
      location = Object.const_source_location(name) if name
      location if location&.first
    rescue NameError
      nil
    end

    def location_of(test_class, name)
      test_class.instance_method(name).source_location
    end

    def path_of(location)
      QuorateStep.path_in_project(location&.first.to_s)
    end
  end
end

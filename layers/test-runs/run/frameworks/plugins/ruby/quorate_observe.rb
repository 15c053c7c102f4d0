# frozen_string_literal: true

# Ruby loads this into each process of a script. It adds a plugin to those that turn out to run RSpec or Minitest, which
# then report their cases. It must do no harm in an old Ruby, or in a process that cannot write the results.
is_of_script = File.dirname(__FILE__) == ENV['QUORATE_TEST_IN'] && File.writable?(ENV['QUORATE_TEST_OUT'].to_s)

if is_of_script && RUBY_ENGINE == 'ruby' && (RUBY_VERSION.split('.').map(&:to_i) <=> [2, 7]) >= 0
  # Requiring a framework here could activate another version than Bundler would choose.
  TracePoint.new(:end) do |point|
    name = Module.instance_method(:name).bind(point.self).call
    is_rspec = name == 'RSpec::Core::Runner' && point.self.method_defined?(:run_specs)
    next unless is_rspec || (name == 'Minitest::Result' && !defined?(QuorateRails))
    # A process that has cleared its variables runs its tests without a report.
    next unless ENV.key?('QUORATE_TEST_IN') && ENV.key?('QUORATE_TEST_OUT')
    next require_relative 'quorate_rails' unless is_rspec

    point.disable
    ENV['RUBYOPT'] &&= ENV['RUBYOPT'].sub(/ ?-r\S*quorate_observe\b/, '')
    require_relative 'quorate_rspec'
  end.enable
end

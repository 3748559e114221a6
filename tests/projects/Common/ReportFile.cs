using Xunit.Runner.Common;
using Xunit.Sdk;

[assembly: RegisterRunnerReporter(typeof(ReportFile))]

namespace Buoy.Tests;

/// <summary>
/// Writes xunit's messages as they happen, one JSON object a line, to the file that BUOY_REPORT names.
/// tests/tools/runner reads it. xunit's own JSON reporter uses standard output, where a test's child processes would
/// write in between.
/// </summary>
public sealed class ReportFile : IRunnerReporter
{
    public bool CanBeEnvironmentallyEnabled => false;

    public string Description => "write JSON messages to the file that BUOY_REPORT names";

    public bool ForceNoLogo => true;

    public bool IsEnvironmentallyEnabled => false;

    public string RunnerSwitch => "file";

    public ValueTask<IRunnerReporterMessageHandler> CreateMessageHandler(
        IRunnerLogger logger, IMessageSink? diagnosticMessageSink) =>
        new(new Handler(Environment.GetEnvironmentVariable("BUOY_REPORT")
            ?? throw new InvalidOperationException("BUOY_REPORT is not set")));

    private sealed class Handler(string path) : IRunnerReporterMessageHandler
    {
        private readonly StreamWriter _file =
            new(path, append: true, System.Text.Encoding.Default) { AutoFlush = true };

        public bool OnMessage(IMessageSinkMessage message)
        {
            if (message is ITestStarting or ITestResultMessage and not ITestFinished
                or ITestCaseFinished or IErrorMetadata)
            {
                lock (_file)
                {
                    _file.WriteLine(message.ToJson());
                }
            }

            return true;
        }

        public ValueTask DisposeAsync() => _file.DisposeAsync();
    }
}

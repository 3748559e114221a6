using Buoy.Cib;
using Buoy.Linux;
using Buoy.Service;
using Buoy.Shell.Cluster;

namespace Buoy.Shell.Tools.Frame;

/// <summary>
/// One run of a tool: its options, its input and output, and the cluster or CIB file that it works on.
/// </summary>
internal sealed class ToolCall
{
    private CibDocument? _cib;
    private IStatusView? _view;

    private ToolCall(
        string tool, ShellServices services, GivenOptions options, ToolOutput output, TextReader input,
        ControlConnection connection)
    {
        Tool = tool;
        Services = services;
        Options = options;
        Out = output;
        Input = input;
        Connection = connection;
        Source = services.Source(connection);
    }

    public string Tool { get; }

    public ShellServices Services { get; }

    public GivenOptions Options { get; }

    public ToolOutput Out { get; }

    public TextReader Input { get; }

    public ControlConnection Connection { get; }

    public ICibSource Source { get; }

    /// <summary>The CIB, read on first use and then cached.</summary>
    public CibDocument Cib => _cib ??= Source.Query();

    /// <summary>The cluster status derived from <see cref="Cib"/>.</summary>
    public IStatusView View => _view ??= Services.Status(Cib, Services.Now());

    public CibEdits Edits => new(Source, Tool);

    /// <summary>This node's name as the daemon reports it, or the host name if the CIB is a file.</summary>
    public string ThisNode => Source.IsLive ? Connection.Membership().NodeName : HostName.Full;

    /// <summary>Parses the options and runs the tool. Errors are reported in Pacemaker's wording.</summary>
    public static int Run(
        string tool, OptionText text, ShellServices services, string[] args,
        (TextReader Input, TextWriter Output, TextWriter Error) io, Func<ToolCall, int> what)
    {
        GivenOptions o = text.Read(args);
        string form = o.Value("output-as") ?? "text";
        TextWriter output = io.Output;
        StreamWriter? file = null;
        try
        {
            if (o.Problem is null && o.Value("output-to") is { } to and not "-")
            {
                file = new StreamWriter(to);
                output = file;
            }

            var result = new ToolOutput($"{tool} {string.Join(' ', args)}", form == "xml", output, io.Error);
            if (o.Problem is { } problem)
            {
                result.Error($"{tool}: {problem}");
                return result.End(ExitCode.Usage);
            }

            if (o.Has("help"))
            {
                output.Write(text.Help);
                return 0;
            }

            if (o.Has("version"))
            {
                output.Write(ShellServices.VersionText);
                return 0;
            }

            if (form is not ("text" or "xml"))
            {
                result.Error($"{tool}: Error creating output format {form}: Unknown output format");
                result.Error("Error performing operation: Error occurred");
                return ExitCode.Error;
            }

            return Guard(tool, services, o, result, io.Input, what);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            io.Error.Write($"{tool}: {e.Message}\n");
            if (file is null && o.Value("output-to") is not null)
            {
                return ExitCode.CannotCreate;
            }

            return ExitCode.NoInput;
        }
        finally
        {
            file?.Dispose();
        }
    }

    /// <summary>Prints a usage error and returns the exit status for it.</summary>
    public int Misused(string problem)
    {
        Out.Error($"{Tool}: {problem}");
        return ExitCode.Usage;
    }

    private static int Guard(
        string tool, ShellServices services, GivenOptions o, ToolOutput result, TextReader input,
        Func<ToolCall, int> what)
    {
        using ControlConnection connection = services.Connect();
        try
        {
            return result.End(what(new ToolCall(tool, services, o, result, input, connection)));
        }
        catch (CibException e)
        {
            foreach (string line in ToolFrame.ErrorText(tool, e).TrimEnd('\n').Split('\n'))
            {
                result.Error(line);
            }

            return result.End(e.Status);
        }
    }
}

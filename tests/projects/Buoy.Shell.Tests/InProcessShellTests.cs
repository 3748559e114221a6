using Buoy.Cib;
using Buoy.Control;

namespace Buoy.Shell.Tests;

public sealed class InProcessShellTests
{
    [Fact]
    public void Shell_InsideTheDaemon_CommitsWithoutASocket()
    {
        using var daemon = new FakeDaemon(CibDocument.Empty().ToXml());
        var services = new ShellServices
        {
            CibFile = null, ControlSocket = "/nonexistent/cluster.sock", IsTerminal = static () => false,
            InProcess = (request, _) => daemon.Answer(request),
        };
        var input = new StringReader("property stonith-enabled=false\ncommit\n");
        Assert.Equal(ControlStatus.Ok, Crm.Run(["configure"], input, TextWriter.Null, TextWriter.Null, services));
        Assert.Equal("false", daemon.Cib.Property("stonith-enabled"));
    }
}

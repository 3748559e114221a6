using System.Diagnostics;
using System.Runtime.CompilerServices;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Http;
using Buoy.Linux.Memory;

namespace Buoy.Balancer.Tests.Fuzz;

/// <summary>This project's tests run with guard pages. These show that a read past the end would be seen.</summary>
public sealed unsafe class GuardPageTests
{
    private const string Variable = "BUOY_TEST_OVERREAD";

    [Theory]
    [InlineData("input")]
    [InlineData("sample")]
    [InlineData("pool")]
    public void Read_OfOneByteTooMany_EndsTheProcess(string memory)
    {
        using var child = System.Diagnostics.Process.Start(
            new ProcessStartInfo("sh", ["-c", "ulimit -c 0; exec \"$0\" 2>&1", Environment.ProcessPath!])
            {
                Environment = { [Variable] = memory }, RedirectStandardOutput = true,
            })!;
        Assert.Matches(@"(?s)\AIncomplete\n.*AccessViolationException", child.StandardOutput.ReadToEnd());
    }

    [Fact]
    public void Slot_ThatIsFreed_IsOverwritten()
    {
        using var slab = new LinkSlab(sizeof(Link));
        var link = slab.Take(default);
        slab.Return(link);
        Assert.Equal(GuardPages.Freed, (byte)link->Server);
    }

    [ModuleInitializer]
    internal static void ReadTooFar()
    {
        const int Length = 128;
        if (Environment.GetEnvironmentVariable(Variable) is not { } memory)
        {
            return;
        }

        using var scope = new SampleScope();
        byte* data = memory == "input" ? Guarded.Room(Length) : memory == "sample" ? scope.Temporary.Take(Length)
            : new BufferPool().Fill(null, Guarded.Room(Length), Length);
        new Span<byte>(data, Length).Fill((byte)'A');
        Console.WriteLine(new HttpHead().ParseRequest(data, Length));
        Environment.Exit((int)new HttpHead().ParseRequest(data, Length + 1));
    }
}

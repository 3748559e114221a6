using System.Text;
using Buoy.Linux.Processes;

namespace Buoy.Balancer.Host;

/// <summary>
/// Writes directly to a standard descriptor. <see cref="Console"/> would duplicate it, and a daemon would then keep its
/// parent's output open for ever.
/// </summary>
internal sealed class DescriptorWriter(int fd) : TextWriter
{
    public override Encoding Encoding => Encoding.Latin1;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(string? value) => ProcessControl.Write(fd, Encoding.GetBytes(value ?? ""));

    public override void WriteLine(string? value) => Write(value + "\n");
}

using System.Text;

namespace Buoy.Replication;

/// <summary>The body of an entry in a balancer's journal.</summary>
/// <param name="Typed">Identifies the command as it was typed, or 0 if nobody typed it.</param>
public readonly record struct JournalCommand(ulong Typed, bool Appends, string Response, string Payload, string[] Words)
{
    public static bool IsTyped(ReadOnlySpan<byte> body) =>
        body.Length > sizeof(ulong) && body[..sizeof(ulong)].ContainsAnyExcept((byte)0);

    public static JournalCommand Read(ReadOnlyMemory<byte> body)
    {
        using var r = new BinaryReader(new MemoryStream(body.ToArray()), Encoding.Latin1);
        ulong typed = r.ReadUInt64();
        bool appends = r.ReadBoolean();
        string response = r.ReadString();
        string payload = r.ReadString();
        List<string> words = [];
        while (r.BaseStream.Position < body.Length)
        {
            words.Add(r.ReadString());
        }

        return new(typed, appends, response, payload, [.. words]);
    }

    public byte[] ToBytes()
    {
        using var bytes = new MemoryStream();
        using var w = new BinaryWriter(bytes, Encoding.Latin1);
        w.Write(Typed);
        w.Write(Appends);
        w.Write(Response);
        w.Write(Payload);
        Array.ForEach(Words, w.Write);
        return bytes.ToArray();
    }
}

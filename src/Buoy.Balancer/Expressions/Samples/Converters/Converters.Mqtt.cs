namespace Buoy.Balancer.Expressions.Samples.Converters;

/// <summary>
/// <c>mqtt_is_valid</c> and <c>mqtt_field_value</c> (manual 7.3.1) on the first packets of both sides: CONNECT and
/// CONNACK of MQTT 3.1, 3.1.1 and 5.0.
/// </summary>
internal static unsafe class MqttConverters
{
    private const int Connect = 1;
    private const int ConnectAck = 2;
    private const int Version5 = 5;

    private static readonly string[] ConnectFields =
    [
        "flags", "protocol_name", "protocol_version", "client_identifier", "will_topic", "will_payload",
        "username", "password",
        "keepalive",
    ];

    private static readonly string[] AckFields = ["flags", "protocol_version", "reason_code"];

    /// <summary>The IDs of the properties that may be requested, for CONNECT and for CONNACK.</summary>
    private static readonly int[][] Properties =
        [[17, 33, 39, 34, 25, 23, 21, 22, 24, 1, 2, 3, 8, 9],
            [17, 33, 36, 37, 39, 18, 34, 31, 40, 41, 42, 19, 26, 28, 21, 22]];

    /// <param name="Name">The field's name in lower case. It is empty if a property is requested.</param>
    private sealed record FieldSelector(int Packet, string Name, int Property);

    public static IEnumerable<ConverterEntry> Entries() =>
    [
        new("mqtt_is_valid", "", SampleType.Bin, SampleType.Bool, IsValid),
        new("mqtt_field_value", "string,string", SampleType.Bin, SampleType.Str, FieldValue, Check),
    ];

    private static string? Check(SampleArguments arguments, SampleContext context)
    {
        string type = arguments[0]?.Text ?? "";
        int packet =
            type.ToLowerInvariant() switch { "connect" or "1" => Connect, "connack" or "2" => ConnectAck, _ => 0 };
        if (packet == 0)
        {
            return $"Unknown MQTT type '{type}'";
        }

        string name = (arguments[1]?.Text ?? "").ToLowerInvariant();
        var names = packet == Connect ? ConnectFields : AckFields;
        if (names.Contains(name))
        {
            arguments.Data = new FieldSelector(packet, name, 0);
            return null;
        }

        if (int.TryParse(name, System.Globalization.NumberStyles.None, null, out int property)
            && Properties[packet - 1].Contains(property))
        {
            arguments.Data = new FieldSelector(packet, "", property);
            return null;
        }

        return $"a packet of type '{type}' has no field '{arguments[1]?.Text}'";
    }

    /// <summary>Reads a packet sequentially. Once a read has failed, all later reads fail too.</summary>
    private ref struct Reader(ReadOnlySpan<byte> bytes)
    {
        private ReadOnlySpan<byte> _rest = bytes;

        public bool Failed { get; private set; }

        public readonly bool Ended => _rest.IsEmpty;

        public ReadOnlySpan<byte> Take(int length)
        {
            if (length > _rest.Length || Failed)
            {
                Failed = true;
                return default;
            }

            var taken = _rest[..length];
            _rest = _rest[length..];
            return taken;
        }

        public long Number(int bytes)
        {
            long value = 0;
            foreach (byte b in Take(bytes))
            {
                value = (value << 8) | b;
            }

            return value;
        }

        public ReadOnlySpan<byte> Text() => Take((int)Number(2));

        /// <summary>Reads a variable byte integer: up to four bytes of seven bits, the lowest first.</summary>
        public int Variable()
        {
            int value = 0;
            for (int shift = 0; shift < 28; shift += 7)
            {
                int b = (int)Number(1);
                value |= (b & 0x7f) << shift;
                if (b < 0x80)
                {
                    return value;
                }
            }

            Failed = true;
            return 0;
        }
    }

    private static bool IsValid(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var none = default(Sample);
        bool valid = Parse(sample.Bytes, null, ref none, out _);
        bool isOtherProtocol = sample.Bytes is [not (Connect << 4 or ConnectAck << 4), ..];
        sample.SetBool(valid);
        if (isOtherProtocol)
        {
            // No further byte can make it valid, so a rule need not wait for inspect-delay.
            sample.Flags &= ~SampleFlags.MayChange;
        }

        return true;
    }

    private static bool FieldValue(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        var found = sample;
        if (!Parse(sample.Bytes, (FieldSelector)arguments.Data!, ref found, out bool any) || !any)
        {
            return false;
        }

        sample = found;
        return true;
    }

    /// <summary>Returns whether the packet is valid, and stores the wanted field in <paramref name="into"/>.</summary>
    private static bool Parse(ReadOnlySpan<byte> packet, FieldSelector? wanted, ref Sample into, out bool any)
    {
        any = false;
        var r = new Reader(packet);
        int type = (int)r.Number(1);
        int size = r.Variable();
        if (r.Failed || (type & 0xf) != 0 || size > packet.Length)
        {
            return false;
        }

        var body = new Reader(r.Take(size));
        if (r.Failed || (wanted is not null && wanted.Packet != type >> 4))
        {
            return false;
        }

        bool good = (type >> 4) switch
        {
            Connect => ReadConnect(ref body, wanted, ref into, ref any),
            ConnectAck => ReadAck(ref body, size, wanted, ref into, ref any),
            _ => false,
        };
        return good && !body.Failed && body.Ended;
    }

    private static void Text(
        FieldSelector? wanted, string name, ReadOnlySpan<byte> value, ref Sample into, ref bool any)
    {
        if (wanted?.Name == name)
        {
            any = true;
            fixed (byte* p = value)
            {
                // The value is a part of the input sample's memory, so the pointer stays valid.
                into.SetText(p, value.Length);
            }
        }
    }

    private static void Number(FieldSelector? wanted, string name, long value, ref Sample into, ref bool any)
    {
        if (wanted?.Name == name)
        {
            any = true;
            into.SetInteger(value);
        }
    }

    private static bool ReadConnect(ref Reader r, FieldSelector? wanted, ref Sample into, ref bool any)
    {
        const int Reserved = 1;
        const int Will = 4;
        const int Password = 0x40;
        const int User = 0x80;
        var protocol = r.Text();
        int version = (int)r.Number(1);
        bool known = protocol.SequenceEqual("MQTT"u8)
            ? version is 4 or Version5 : protocol.SequenceEqual("MQIsdp"u8) && version == 3;
        int flags = (int)r.Number(1);
        if (!known || (flags & Reserved) != 0)
        {
            return false;
        }

        Text(wanted, "protocol_name", protocol, ref into, ref any);
        Number(wanted, "protocol_version", version, ref into, ref any);
        Number(wanted, "flags", flags, ref into, ref any);
        Number(wanted, "keepalive", r.Number(2), ref into, ref any);
        if (version == Version5 && !ReadProperties(ref r, wanted, ref into, ref any))
        {
            return false;
        }

        Text(wanted, "client_identifier", r.Text(), ref into, ref any);
        if ((flags & Will) != 0)
        {
            if (version == Version5 && !ReadProperties(ref r, wanted, ref into, ref any))
            {
                return false;
            }

            Text(wanted, "will_topic", r.Text(), ref into, ref any);
            Text(wanted, "will_payload", r.Text(), ref into, ref any);
        }

        if ((flags & User) != 0)
        {
            Text(wanted, "username", r.Text(), ref into, ref any);
        }

        if ((flags & Password) != 0)
        {
            Text(wanted, "password", r.Text(), ref into, ref any);
        }

        return true;
    }

    private static bool ReadAck(ref Reader r, int size, FieldSelector? wanted, ref Sample into, ref bool any)
    {
        const int SizeOf3 = 2;
        int flags = (int)r.Number(1);
        int reason = (int)r.Number(1);
        if ((flags & ~1) != 0)
        {
            return false;
        }

        Number(wanted, "flags", flags, ref into, ref any);
        Number(wanted, "reason_code", reason, ref into, ref any);
        Number(wanted, "protocol_version", size == SizeOf3 ? 4 : Version5, ref into, ref any);
        return size == SizeOf3 || ReadProperties(ref r, wanted, ref into, ref any);
    }

    private static bool ReadProperties(ref Reader r, FieldSelector? wanted, ref Sample into, ref bool any)
    {
        var list = new Reader(r.Take(r.Variable()));
        while (!r.Failed && !list.Ended)
        {
            int id = list.Variable();
            bool asked = wanted?.Property == id;
            switch (id)
            {
                case 1 or 23 or 25 or 36 or 37 or 40 or 41 or 42:
                    Set(list.Number(1), ref into, ref any);
                    break;
                case 19 or 33 or 34 or 35:
                    Set(list.Number(2), ref into, ref any);
                    break;
                case 2 or 17 or 24 or 39:
                    Set(list.Number(4), ref into, ref any);
                    break;
                case 11:
                    Set(list.Variable(), ref into, ref any);
                    break;
                case 3 or 8 or 9 or 18 or 21 or 22 or 26 or 28 or 31:
                    Text(asked ? wanted : null, "", list.Text(), ref into, ref any);
                    break;
                case 38:
                    _ = list.Text();
                    _ = list.Text();
                    break;
                default:
                    return false;
            }

            if (list.Failed)
            {
                return false;
            }

            void Set(long value, ref Sample sample, ref bool found)
            {
                if (asked)
                {
                    found = true;
                    sample.SetInteger(value);
                }
            }
        }

        return !r.Failed;
    }
}

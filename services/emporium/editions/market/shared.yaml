# The routes of stocks and toys at a frontend, in the dialect `course`. /ITEMS stands for /stocks and
# /products. An edition adds the schemas OrderPlaced, OrderShown, CopyDropped.
paths:
  /orders:
    get: &order
      operationId: getOrderByParameter
      summary: Get an order
      parameters:
        - $ref: "#/components/parameters/OrderNumber"
        - $ref: "#/components/parameters/OrderNo"
        - $ref: "#/components/parameters/OwnRequestId"
        - $ref: "#/components/parameters/MaybeIdempotencyKey"
      responses: &found
        "200": {$ref: "#/components/responses/OrderShown"}
        "401": {$ref: "#/components/responses/RefusedToOthers"}
        "404": &wrong {$ref: "#/components/responses/Error"}
        "503": &busy {$ref: "#/components/responses/RefusedForNow"}
    post: &place
      operationId: placeOrderByName
      summary: Trade an item, exactly once per idempotency key
      parameters:
        - $ref: "#/components/parameters/MaybeRequestId"
        - $ref: "#/components/parameters/MaybeIdempotencyKey"
      requestBody: &trade
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/Trade"}}
          application/x-www-form-urlencoded: {schema: {$ref: "#/components/schemas/Trade"}}
      responses: &placed
        "200": {$ref: "#/components/responses/OrderPlaced"}
        "401": {$ref: "#/components/responses/RefusedToOthers"}
        "404": *wrong
        "415": *wrong
        "422": *wrong
        "429": *busy
        "503": *busy
  /orders/:
    get: {<<: *order, operationId: getOrderWithSlash}
    post: {<<: *place, operationId: placeOrderWithSlash}
  /orders/{number_or_name}:
    get:
      operationId: getOrderByPath
      summary: Get an order
      parameters:
        - $ref: "#/components/parameters/NumberOrName"
        - $ref: "#/components/parameters/OwnRequestId"
        - $ref: "#/components/parameters/MaybeIdempotencyKey"
      responses: *found
    post:
      operationId: placeOrderByPath
      summary: Trade the item in the path, which must match the body
      parameters:
        - $ref: "#/components/parameters/NumberOrName"
        - $ref: "#/components/parameters/MaybeRequestId"
        - $ref: "#/components/parameters/MaybeIdempotencyKey"
      requestBody: *trade
      responses: *placed
  /leader:
    get:
      operationId: showLeader
      summary: Get the id of the order group's leader
      responses:
        "200": {$ref: "#/components/responses/LeaderShown"}
        "503": *busy
  /rm:
    get: &drop
      operationId: dropCopy
      summary: Invalidate an item's cache entries (operator)
      security: [{operator: []}]
      parameters: &names
        - $ref: "#/components/parameters/ItemName"
        - $ref: "#/components/parameters/StockName"
      responses: &dropped
        "200": {$ref: "#/components/responses/CopyDropped"}
        "401": {$ref: "#/components/responses/RefusedToOthers"}
        "503": *busy
    post: {<<: *drop, operationId: dropCopyByPost}
  /invalidate:
    post:
      operationId: invalidate
      summary: Invalidate an item's cache entries (operator)
      security: [{operator: []}]
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NamedItem"}}
          application/x-www-form-urlencoded: {schema: {$ref: "#/components/schemas/NamedItem"}}
      responses: {<<: *dropped, "415": *wrong}
  /invalidate/{name}:
    post:
      operationId: invalidateByPath
      summary: Invalidate an item's cache entries (operator)
      security: [{operator: []}]
      parameters: &name [{$ref: "#/components/parameters/NameInPath"}]
      responses: *dropped
  /ITEMS:
    get:
      operationId: getItemByParameter
      summary: Get an item
      parameters: *names
      responses: &item
        "200": {$ref: "#/components/responses/ItemShown"}
        "404": *wrong
        "503": *busy
  /ITEMS/{name}:
    get:
      operationId: getItemByName
      summary: Get an item
      parameters: *name
      responses: *item
components:
  parameters:
    ItemName: &named
      name: name
      in: query
      schema: {type: string, minLength: 1, maxLength: 128}
      description: The item name
    StockName: {<<: *named, name: stock_name, description: An alias of name}
    NameInPath: {<<: *named, in: path, required: true}
    NumberOrName:
      name: number_or_name
      in: path
      required: true
      schema: {type: string}
      description: "The order number for GET, or the item name for POST"
    OrderNumber: &numbered
      name: order_number
      in: query
      schema: {type: integer}
      description: The order number
    OrderNo: {<<: *numbered, name: order_no, description: An alias of order_number}
  responses:
    ItemShown:
      description: The item
      content: {application/json: {schema: {$ref: "#/components/schemas/ItemShown"}}}
    OrderPlaced:
      description: The order number
      content: {application/json: {schema: {$ref: "#/components/schemas/OrderPlaced"}}}
    OrderShown:
      description: The order
      content: {application/json: {schema: {$ref: "#/components/schemas/OrderShown"}}}
    LeaderShown:
      description: The leader's replica id
      content: {application/json: {schema: {$ref: "#/components/schemas/LeaderShown"}}}
    CopyDropped:
      description: Whether the item was cached
      content: {application/json: {schema: {$ref: "#/components/schemas/CopyDropped"}}}
    Error: &refused
      description: The request failed
      content: {application/json: {schema: {$ref: "#/components/schemas/Refusal"}}}
    RefusedForNow:
      <<: *refused
      headers: {Retry-After: {$ref: "#/components/headers/Retry-After"}}
    RefusedToOthers:
      <<: *refused
      headers: {WWW-Authenticate: {$ref: "#/components/headers/WWW-Authenticate"}}
  schemas:
    ItemShown:
      type: object
      required: [data]
      properties:
        data:
          type: object
          required: [name, price, quantity]
          properties:
            name: {type: string}
            price: {type: number, minimum: 0}
            quantity: {type: integer, minimum: 0}
    TradedLines:
      type: array
      description: Present if the order has several lines; its other fields describe the first
      items:
        type: object
        required: [name, price, quantity]
        properties: {name: {type: string}, price: {type: number}, quantity: {type: integer}}
    LeaderShown: {type: object, required: [leader], properties: {leader: {type: integer}}}
    NamedItem:
      type: object
      properties: {name: {type: string}, stock_name: {type: string}}
    Trade:
      type: object
      required: [quantity]
      description: Name the item in name or stock_name. type (or trade_type) defaults to buy
      properties:
        name: {type: string}
        stock_name: {type: string}
        type: {type: string}
        trade_type: {type: string}
        quantity: {type: [integer, string], minimum: 1, maximum: 1000000}
    Refusal:
      type: object
      required: [error]
      properties:
        error:
          type: object
          required: [code, message]
          additionalProperties: false
          properties:
            code: {type: integer}
            message: {type: string}
            field: {type: string}
            request_id: {type: string}
            definite: {type: boolean}
